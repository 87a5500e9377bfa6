package dev.assetmanagerd.guard;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Revoke;
import dev.assetmanagerd.registry.command.RevocationHandler;
import dev.assetmanagerd.revocation.v1.RevocationServiceGrpc;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.revocation.v1.RevokeRequest;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.tls.CertificateFingerprints;
import dev.assetmanagerd.vm.recovery.RecoveryRecordWriter;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Revokes certificates. */
public record RevocationService(RegistryAccess registry, RecoveryRecordWriter recoveryRecords) {
  private static final Logger log = LoggerFactory.getLogger(RevocationService.class);

  private static final int MAX_SUBJECTS = 1000;
  private static final int MAX_SUBJECT_CHARS = 512;

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(RevocationServiceGrpc.getRevokeMethod(), this::revoke);
    rpcs.blocking(RevocationServiceGrpc.getListRevocationsMethod(), request -> all());
  }

  private Revocations revoke(CallScope scope, RevokeRequest request) {
    check(request);
    scope.asksFor(request);
    recoveryRecords.refreshRevocations();
    var _ =
        registry.proposeAndWait(
            scope,
            scope.keyed(Command.newBuilder().setRevoke(Revoke.newBuilder().setRequest(request))),
            registry.deadline());
    try {
      recoveryRecords.putRevocations();
    } catch (IOException | StatusRuntimeException e) {
      // The revocation holds anyway, and the leader tries again.
      log.warn("the store does not know of the revocation yet: {}", e.getMessage());
    }
    return all();
  }

  private static void check(RevokeRequest request) {
    if (request.getSubjectsCount() == 0 || request.getSubjectsCount() > MAX_SUBJECTS) {
      throw ApiErrors.invalid("subjects", "must have 1 to " + MAX_SUBJECTS + " entries");
    }
    FieldChecks.size("expires_at", request.getExpiresAt(), Long.MAX_VALUE);
    for (String subject : request.getSubjectsList()) {
      FieldChecks.requiredText("subjects", subject, MAX_SUBJECT_CHARS);
      if (subject.startsWith(CertificateFingerprints.PREFIX)
          && !Sha256.isDigest(subject.substring(CertificateFingerprints.PREFIX.length()))) {
        throw ApiErrors.invalid("subjects", subject, "needs 64 hexadecimal digits in lower case");
      }
      if (subject.startsWith("/")
          || subject.contains("*")
          || subject.startsWith("token:")
          || subject.equals(Caller.ANONYMOUS)) {
        throw ApiErrors.invalid(
            "subjects",
            subject,
            "must be a whole name of a certificate, as the audit trail shows it");
      }
      if (!request.getUndo() && subject.equals(Caller.current().name())) {
        throw ApiErrors.invalid(
            "subjects", subject, "is the caller's own name; another operator must revoke it");
      }
    }
  }

  private Revocations all() {
    return registry.readLinearizableAndWait(
        registry.deadline(), view -> RevocationHandler.all(view.context()));
  }
}
