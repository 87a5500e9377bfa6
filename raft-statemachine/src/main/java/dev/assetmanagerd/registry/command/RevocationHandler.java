package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.log.v1.OperationNoted;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Revoke;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.revocation.v1.Revocation;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.revocation.v1.RevokeRequest;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/** Keeps the list of revoked certificates. */
public record RevocationHandler(Transaction tx) {
  static final int MAX_ENTRIES = 5000;

  static final RegistryFeature<RevocationHandler> FEATURE =
      new RegistryFeature<>(
          RevocationHandler::new,
          List.of(
              command(
                  Revoke.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.ids(
                      (Revoke command) -> command.getRequest().getSubjectsList()),
                  RevocationHandler::revoke)),
          List.of(
              TableDefinition.table(
                  FormatFeature.VMS,
                  "revocations",
                  "SELECT id, sequence, record FROM revocations",
                  "IIB",
                  "CREATE TABLE revocations (id INTEGER PRIMARY KEY CHECK (id = 1), sequence INTEGER NOT NULL, record BLOB NOT NULL) STRICT")));

  public static long sequence(ReadContext context) {
    return !context.has(FormatFeature.VMS)
        ? 0
        : context.sql.integer("SELECT coalesce(max(sequence), 0) FROM revocations");
  }

  public static Revocations all(ReadContext context) {
    return context.has(FormatFeature.VMS) ? all(context.sql) : Revocations.getDefaultInstance();
  }

  private static Revocations all(Sql sql) {
    return sql.first(
            "SELECT record FROM revocations",
            row -> ProtobufColumns.decoded(Revocations.parser(), row.bytes(1)))
        .orElse(Revocations.getDefaultInstance());
  }

  private Outcome revoke(Revoke command) {
    Revocations old = all(tx.sql);
    RevokeRequest request = command.getRequest();
    Map<String, Revocation> entries = new TreeMap<>();
    // Merge the current list with any recovered one, so that no revoked certificate becomes valid
    // again.
    Stream.concat(old.getEntriesList().stream(), command.getRecovered().getEntriesList().stream())
        .filter(entry -> entry.getExpiresAt() == 0 || entry.getExpiresAt() >= tx.wallSeconds())
        .forEach(entry -> entries.putIfAbsent(entry.getSubject(), entry));
    for (String subject : request.getSubjectsList()) {
      if (!request.getUndo()) {
        entries.put(
            subject,
            Revocation.newBuilder()
                .setSubject(subject)
                .setRevokedAt(tx.wallSeconds())
                .setRevokedBy(tx.caller())
                .setExpiresAt(request.getExpiresAt())
                .build());
      } else if (entries.remove(subject) == null) {
        return Rejections.invalid("subjects", "\"" + subject + "\" is not revoked");
      }
    }
    if (entries.size() > MAX_ENTRIES && request.getSubjectsCount() > 0 && !request.getUndo()) {
      return Rejections.invalid(
          "subjects", "at most " + MAX_ENTRIES + " can be revoked; replace the authority instead");
    }
    long sequence =
        Longs.max(
            old.getSequence() + 1,
            command.getRecovered().getSequence(),
            tx.recoveryRecords().leastSequence());
    tx.sql.update(
        "INSERT OR REPLACE INTO revocations VALUES (1, ?, ?)",
        sequence,
        ProtobufColumns.encoded(
            Revocations.newBuilder()
                .setSequence(sequence)
                .addAllEntries(entries.values())
                .build()));
    return Outcome.newBuilder().setOperationNoted(OperationNoted.getDefaultInstance()).build();
  }
}
