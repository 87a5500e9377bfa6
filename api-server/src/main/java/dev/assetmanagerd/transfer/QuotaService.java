package dev.assetmanagerd.transfer;

import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeleteQuota;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.SetQuota;
import dev.assetmanagerd.quota.v1.DeleteQuotaRequest;
import dev.assetmanagerd.quota.v1.DeleteQuotaResponse;
import dev.assetmanagerd.quota.v1.Label;
import dev.assetmanagerd.quota.v1.ListQuotasResponse;
import dev.assetmanagerd.quota.v1.Quota;
import dev.assetmanagerd.quota.v1.QuotaServiceGrpc;
import dev.assetmanagerd.quota.v1.SetQuotaRequest;
import dev.assetmanagerd.quota.v1.SetQuotaResponse;
import dev.assetmanagerd.quota.v1.Subject;
import dev.assetmanagerd.registry.model.FormatFeature;

/** Sets, deletes and lists quotas. */
final class QuotaService {
  /** The maximum length of a SPIFFE ID. */
  private static final int MAX_CALLER_CHARS = 2048;

  private final RegistryAccess registry;

  QuotaService(RegistryAccess registry) {
    this.registry = registry;
  }

  void bindTo(RpcTable rpcs) {
    rpcs.blocking(QuotaServiceGrpc.getSetQuotaMethod(), this::set);
    rpcs.blocking(QuotaServiceGrpc.getDeleteQuotaMethod(), this::delete);
    rpcs.blocking(QuotaServiceGrpc.getListQuotasMethod(), (scope, asked) -> list(scope));
  }

  private SetQuotaResponse set(CallScope scope, SetQuotaRequest request) {
    Command.Builder command =
        Command.newBuilder()
            .setSetQuota(
                SetQuota.newBuilder()
                    .setSubject(subject(request.getSubject()))
                    .setMaxBytes(limit("max_bytes", request.getMaxBytes()))
                    .setMaxAssets(limit("max_assets", request.getMaxAssets())));
    if (request.hasExpected()
        && registry.<Boolean>readLocal(view -> view.has(FormatFeature.EXPECTED_SETTINGS))) {
      command
          .getSetQuotaBuilder()
          .setExpected(
              Quota.newBuilder()
                  .setMaxBytes(request.getExpected().getMaxBytes())
                  .setMaxAssets(request.getExpected().getMaxAssets()));
    }
    // A repeated call has seen its own change.
    scope.asksFor(request.toBuilder().clearExpected().build());

    Outcome outcome = registry.proposeAndWait(scope, scope.keyed(command), registry.deadline());
    return SetQuotaResponse.newBuilder().setQuota(outcome.getQuotaSet().getQuota()).build();
  }

  private DeleteQuotaResponse delete(CallScope scope, DeleteQuotaRequest request) {
    Command.Builder command =
        Command.newBuilder()
            .setDeleteQuota(DeleteQuota.newBuilder().setSubject(subject(request.getSubject())));
    registry.proposeAndWait(scope, scope.keyed(command), registry.deadline());
    return DeleteQuotaResponse.getDefaultInstance();
  }

  private ListQuotasResponse list(CallScope scope) {
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view -> ListQuotasResponse.newBuilder().addAllQuotas(view.quotas()).build());
  }

  private static Subject subject(Subject subject) {
    return switch (subject.getKindCase()) {
      case CALLER -> caller(subject);
      case LABEL -> label(subject);
      case KIND_NOT_SET -> throw ApiErrors.invalid("subject", "must be a caller or a label");
    };
  }

  private static Subject caller(Subject subject) {
    String caller =
        FieldChecks.requiredText("subject.caller", subject.getCaller(), MAX_CALLER_CHARS);
    int star = caller.indexOf('*');
    if (star >= 0 && star < caller.length() - 1) {
      throw ApiErrors.invalid("subject.caller", caller, "may have a \"*\" only at its end");
    }
    return subject;
  }

  private static Subject label(Subject subject) {
    Label label = subject.getLabel();
    FieldChecks.requiredText("subject.label.key", label.getKey(), FieldChecks.MAX_LABEL_KEY_CHARS);
    FieldChecks.text("subject.label.value", label.getValue(), FieldChecks.MAX_LABEL_VALUE_CHARS);
    return subject;
  }

  private static long limit(String field, long value) {
    if (value < 0) {
      throw ApiErrors.invalid(field, "is " + value + "; must not be negative");
    }
    return value;
  }
}
