package dev.assetmanagerd.access;

import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/**
 * Delays the refusal of an upload until its first message has said what it is. builderd reports a
 * refusal to nobody, so its build would otherwise wait in vain.
 */
final class RefusedUpload<Q> extends ServerCall.Listener<Q> {
  private static final long FIRST_MESSAGE_MILLIS = 1000;

  private final CompletableFuture<Boolean> over = new CompletableFuture<>();
  private final Consumer<UploadAssetMetadata> named;

  /**
   * @param refuse closes the call; runs once
   */
  RefusedUpload(ServerCall<Q, ?> call, Runnable refuse, Consumer<UploadAssetMetadata> named) {
    this.named = named;
    var _ =
        over.completeOnTimeout(true, FIRST_MESSAGE_MILLIS, TimeUnit.MILLISECONDS).thenRun(refuse);
    call.request(1);
  }

  static boolean isUpload(MethodDescriptor<?, ?> method) {
    return "UploadAsset".equals(method.getBareMethodName());
  }

  @Override
  public void onMessage(Q message) {
    if (over.complete(true) && message instanceof UploadAssetRequest first && first.hasMetadata()) {
      named.accept(first.getMetadata());
    }
  }

  @Override
  public void onHalfClose() {
    over.complete(true);
  }

  @Override
  public void onCancel() {
    over.cancel(false);
  }
}
