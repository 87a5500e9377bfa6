package dev.assetmanagerd.guard;

import com.google.common.collect.ImmutableSet;
import com.google.protobuf.Message;
import dev.assetmanagerd.access.AbortableCall;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.util.Collections;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;

/**
 * Stands between callers and VMs, on every path. It refuses calls about VMs until the cluster has
 * recovered them, and applies CONFINE_VMS. It reads the messages themselves, so no method can
 * forget to ask. May block. Thread-safe.
 */
public record VmAccessGuard(RegistryAccess registry, StoreOwnership ownership, boolean confines)
    implements ServerInterceptor {
  /** A host must hear that its save is durable, and which VMs are erased. */
  private static final ImmutableSet<String> UNFILTERED =
      ImmutableSet.of("UploadSnapshot", "Report");

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    Caller caller = Caller.current();
    boolean confined = confines && !isExempt(caller, call.getMethodDescriptor());
    if (!confined && !ownership.mayRefuse()) {
      return next.startCall(call, headers);
    }
    GuardedCall<Q, S> guarded =
        new GuardedCall<>(call, confined ? Optional.of(caller) : Optional.empty());
    Context context =
        confined
            ? RegistryAccess.confinedTo(VmConfinementRules.hostOf(caller, hasCurrentAssignments()))
            : Context.current();
    return new SimpleForwardingServerCallListener<>(
        Contexts.interceptCall(context, guarded, headers, next)) {
      @Override
      public void onMessage(Q request) {
        if (guarded.admits((Message) request)) {
          super.onMessage(request);
        }
      }

      @Override
      public void onHalfClose() {
        if (!guarded.wasAborted()) {
          super.onHalfClose();
        }
      }

      @Override
      public void onComplete() {
        if (guarded.wasAborted()) {
          super.onCancel();
        } else {
          super.onComplete();
        }
      }
    };
  }

  /** A confined watch must pass these on whatever their labels are: this guard selects them. */
  public static boolean isRemovalOfSet(Change change) {
    return change.getKind() == Change.Kind.KIND_ASSET
        && change.getAction() == Change.Action.ACTION_REMOVED
        && change.getAsset().getType() == AssetType.ASSET_TYPE_SET;
  }

  /** The assignments of a registry that has yet to recover are out of date. */
  private boolean hasCurrentAssignments() {
    return !ownership.mayRefuse() || ownership.refusal().isEmpty();
  }

  private static boolean isExempt(Caller caller, MethodDescriptor<?, ?> method) {
    return caller.agentName().isEmpty()
        && (!Collections.disjoint(caller.roles(), Set.of(Role.OPERATOR, Role.NODE))
            || (caller.roles().contains(Role.SCHEDULER) && isForScheduling(method)));
  }

  /**
   * A scheduler sees and manages all VMs. With a second role, it may also lease and prefetch them.
   * Any other method could give it their bytes.
   */
  private static boolean isForScheduling(MethodDescriptor<?, ?> method) {
    Set<Role> roles = MethodAccessRule.of(method).roles();
    return !"DownloadAsset".equals(method.getBareMethodName())
        && (roles.contains(Role.SCHEDULER) || roles.containsAll(Set.of(Role.CONSUMER, Role.HOST)));
  }

  private static boolean needsRecovery(String method, Message request) {
    return !method.equals("CheckSnapshot")
        && !(request instanceof GetVmRequest)
        && RequestReferences.of(request).isAboutVms();
  }

  private final class GuardedCall<Q, S> extends AbortableCall<Q, S> {
    private final Optional<Caller> confined;
    private final String method = String.valueOf(getMethodDescriptor().getBareMethodName());

    private volatile Map<String, String> watchedLabels = Map.of();

    GuardedCall(ServerCall<Q, S> call, Optional<Caller> confined) {
      super(call);
      this.confined = confined;
    }

    boolean admits(Message request) {
      try {
        if (!wasAborted()) {
          check(request);
        }
      } catch (RuntimeException e) {
        abort(ApiErrors.of(e));
      }
      return !wasAborted();
    }

    private void check(Message request) {
      if (request instanceof WatchAssetsRequest watch) {
        watchedLabels = watch.getLabelSelectorMap();
      }
      if (ownership.mayRefuse() && needsRecovery(method, request)) {
        registry.awaitLinearizable();
        ownership
            .refusal()
            .ifPresent(why -> {
              throw ErrorReason.STORE_NOT_OWNED.error(why);
            });
      }
      if (confined.isEmpty() || judge(rules -> rules.surelyAllows(method, request))) {
        return;
      }
      // This node may not know of a new assignment or a new snapshot yet.
      registry.awaitLinearizable();
      if (request instanceof HostState state && judge(rules -> rules.hasEnded(state))) {
        tellOfEnd(state);
      } else {
        judge(rules -> rules.refusal(method, request))
            .ifPresent(refusal -> {
              throw refusal;
            });
      }
    }

    /** A host must learn that its claim is over, although the VM is another's now. */
    @SuppressWarnings("unchecked") // the request is that of SyncVm
    private void tellOfEnd(HostState state) {
      ClaimHistory history = registry.readLocal(view -> view.saves().vms().history(state));
      sendHeaders(new Metadata());
      sendMessage((S) SyncVmResponse.newBuilder().setHistory(history).build());
      abort(Status.OK.asRuntimeException());
    }

    private <T> T judge(Function<VmConfinementRules, T> question) {
      boolean trusted = hasCurrentAssignments();
      return registry.readLocal(view ->
          question.apply(
              VmConfinementRules.of(view, confined.orElseThrow(), trusted, watchedLabels)));
    }

    @Override
    @SuppressWarnings({
      "unchecked",
      "UnsynchronizedOverridesSynchronized"
    }) // the type of the message stays
    public void sendMessage(S response) {

      Optional<Message> shown =
          confined.isEmpty() || UNFILTERED.contains(method)
              ? Optional.of((Message) response)
              : judge(rules -> rules.visiblePart((Message) response));
      shown.ifPresentOrElse(
          message -> super.sendMessage((S) message),
          () ->
              abort(
                  VmConfinementRules.denied(
                      "the answer is about a VM that this caller does not have")));
    }
  }
}
