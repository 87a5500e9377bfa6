package dev.assetmanagerd.simulation;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Uninterruptibles;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import dev.assetmanagerd.access.MethodRule;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.set.v1.CreateSetResponse;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmResponse;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.Status.Code;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicReference;

/** A request with its idempotency key. Sending it again is a retry or a replay. */
record Call<Q extends Message, S extends Message>(
    Script script, Callee callee, MethodDescriptor<Q, S> method, Q request, String key) {

  /** The message is null after an error. */
  record Answer<S>(Status status, S message) {
    boolean isOk() {
      return status.isOk();
    }

    boolean isRetryable() {
      return status.getCode() == Code.UNAVAILABLE || status.getCode() == Code.DEADLINE_EXCEEDED;
    }

    @CanIgnoreReturnValue
    S ok() {
      assertThat(isOk()).withFailMessage("the call should succeed: %s", status).isTrue();
      return message;
    }
  }

  static <Q extends Message, S extends Message> Call<Q, S> of(
      Script script, Callee callee, MethodDescriptor<Q, S> method, Q request) {
    return new Call<>(script, callee, method, request, UUID.randomUUID().toString());
  }

  /** Makes one attempt. Cancelling the future abandons it. */
  Future<S> begin(Duration timeout) {
    Metadata headers = new Metadata();
    if (MethodRule.of(method).changes()) {
      headers.put(CallHeaders.IDEMPOTENCY_KEY, key);
    }
    return ClientCalls.futureUnaryCall(
        MetadataUtils.newAttachHeadersInterceptor(headers)
            .interceptCall(
                method,
                CallOptions.DEFAULT.withDeadline(Deadlines.after(timeout)),
                callee.channel()),
        request);
  }

  /** Returns when the agent has reached that step of the call. */
  @CanIgnoreReturnValue
  Future<S> stopAt(SimulatedHost host, FailPoint step) {
    host.breakpoints.set(step);
    Future<S> attempt = begin(Script.PATIENCE);
    Script.await(
        "the call reaches " + step.id(),
        () -> attempt.isDone() || host.breakpoints.isReached(step));
    if (attempt.isDone()) {
      throw new AssertionError(
          "the call has ended before " + step.id() + ": " + end(attempt).status());
    }
    log("stops at " + step.id());
    return attempt;
  }

  Answer<S> end(Future<S> attempt) {
    try {
      S message = Uninterruptibles.getUninterruptibly(attempt);
      log(
          message instanceof VmResponse response
              ? summary(response)
              : message instanceof CreateSetResponse ? "ok" : text(message));
      return new Answer<>(Status.OK, message);
    } catch (ExecutionException e) {
      Status status = Status.fromThrowable(e);
      log(status.getCode() + ": " + status.getDescription());
      assertThat(status.getCode()).as("errors are typed").isNotIn(Code.INTERNAL, Code.UNKNOWN);
      return new Answer<>(status, null);
    }
  }

  /** Retries as the manual tells programs to. */
  @CanIgnoreReturnValue
  Answer<S> send() {
    AtomicReference<Answer<S>> last = new AtomicReference<>();
    Script.await(
        method.getBareMethodName() + " gets a final answer",
        () -> {
          last.set(end(begin(Script.PATIENCE)));
          return !last.get().isRetryable();
        });
    return last.get();
  }

  CompletableFuture<Answer<S>> sendConcurrently() {
    return CompletableFuture.supplyAsync(this::send, task -> Threads.start("caller", task));
  }

  @CanIgnoreReturnValue
  S ok() {
    return send().ok();
  }

  void rejected(String why) {
    assertThat(send().status().getCode())
        .as(why)
        .isIn(Code.FAILED_PRECONDITION, Code.NOT_FOUND, Code.ABORTED);
  }

  /** For a call that may wait for something that will not happen. */
  void doesNotSucceed(String why) {
    assertThat(end(begin(Duration.ofMillis(700))).isOk()).as(why).isFalse();
  }

  private void log(String outcome) {
    script.log(
        "%s %s#%.4s(%s) -> %s"
            .formatted(callee.id(), method.getBareMethodName(), key, text(request), outcome)
            .replaceAll("/[^\" ]*/jails/", ""));
  }

  private static String summary(VmResponse response) {
    Vm vm = response.getVm();
    return "%s %s head=%s saves=%s %s"
        .formatted(
            vm.getState(),
            vm.getOwner().getHost(),
            vm.getHead().getId(),
            vm.getSavesList().stream()
                .map(save -> save.getId() + (save.getDamaged() ? " (damaged)" : ""))
                .toList(),
            response.getWarningsList());
  }

  private static String text(Message message) {
    return TextFormat.printer()
        .emittingSingleLine(true)
        .printToString(message)
        .replaceAll("file_paths \\{.*?} ", "")
        .strip();
  }
}
