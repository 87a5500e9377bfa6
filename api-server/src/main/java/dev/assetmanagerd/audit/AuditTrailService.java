package dev.assetmanagerd.audit;

import dev.assetmanagerd.audit.v1.AuditServiceGrpc;
import dev.assetmanagerd.audit.v1.Event;
import dev.assetmanagerd.audit.v1.ListEventsRequest;
import dev.assetmanagerd.audit.v1.ListEventsResponse;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.registry.model.AuditPage;
import dev.assetmanagerd.registry.model.AuditQuery;
import dev.assetmanagerd.registry.sql.PageBytes;
import java.time.Instant;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** What operators may ask about who changed what. */
public final class AuditTrailService {
  private static final Pattern METHOD = Pattern.compile("[A-Za-z]*(/?[A-Za-z]+)?|[a-z_]+");

  private final RegistryAccess registry;

  public AuditTrailService(RegistryAccess registry) {
    this.registry = registry;
  }

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(AuditServiceGrpc.getListEventsMethod(), this::list);
  }

  private ListEventsResponse list(CallScope scope, ListEventsRequest request) {
    ListEventsRequest filters = request.toBuilder().clearPageSize().clearPageToken().build();
    AuditQuery query = query(request, filters);
    var page = registry.readAndWait(scope, registry.deadline(), view -> view.auditEvents(query));
    return response(page, filters);
  }

  private static AuditQuery query(ListEventsRequest request, ListEventsRequest filters) {
    if (!METHOD.matcher(request.getMethod()).matches()) {
      throw ApiErrors.invalid(
          "method",
          request.getMethod(),
          "must be a method, such as AcquireAsset or AssetManagerService/AcquireAsset, or an action, such as acquire_asset");
    }
    String token = request.getPageToken();
    if (request.getUntilMillis() > 0 && request.getUntilMillis() < request.getFromMillis()) {
      throw ApiErrors.invalid(
          "until_millis",
          "is %s, which is before from_millis, %s"
              .formatted(
                  Instant.ofEpochMilli(request.getUntilMillis()),
                  Instant.ofEpochMilli(request.getFromMillis())));
    }
    return new AuditQuery(
        FieldChecks.orNull(
            FieldChecks.text("caller", request.getCaller(), FieldChecks.MAX_LOCATION_CHARS)),
        FieldChecks.orNull(request.getMethod()),
        FieldChecks.orNull(object(request.getId())),
        time("from_millis", request.getFromMillis()),
        time("until_millis", request.getUntilMillis()),
        token.isEmpty() ? null : before(PageToken.decode("page_token", token, filters), token),
        PageLimits.size(request.getPageSize()));
  }

  /** The names of assets are free text, and include every id and channel. */
  private static String object(String reference) {
    String text = FieldChecks.text("id", reference, FieldChecks.MAX_NAME_CHARS);
    return FieldChecks.vmOf(text).filter(name -> !name.isEmpty()).orElse(text);
  }

  private static @Nullable Long time(String field, long millis) {
    if (millis < 0) {
      throw ApiErrors.invalid(field, "is " + millis + "; must not be negative");
    }
    return millis == 0 ? null : millis;
  }

  private static Long before(String number, String token) {
    try {
      return Long.valueOf(number);
    } catch (NumberFormatException e) {
      throw PageToken.refused("page_token", token);
    }
  }

  /** Cut where the message would become too large; the next page goes on from there. */
  private static ListEventsResponse response(AuditPage page, ListEventsRequest filters) {
    ListEventsResponse.Builder response = ListEventsResponse.newBuilder();
    Long next = page.next();
    long bytes = 0;
    for (AuditPage.Entry entry : page.events()) {
      Event event = entry.event().toBuilder().setReason(DeletionReason.of(entry.change())).build();
      bytes += event.getSerializedSize();
      if (bytes > PageBytes.MAX && response.getEventsCount() > 0) {
        next = entry.number() + 1;
        break;
      }
      response.addEvents(event);
    }
    return next == null
        ? response.build()
        : response.setNextPageToken(PageToken.encode(next.toString(), filters)).build();
  }
}
