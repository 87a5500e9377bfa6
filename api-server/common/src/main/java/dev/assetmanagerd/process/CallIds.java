package dev.assetmanagerd.process;

import ch.qos.logback.classic.pattern.ClassicConverter;
import ch.qos.logback.classic.spi.ILoggingEvent;

/** Adds the ids of the trace to text log lines that belong to a traced call. */
public final class CallIds extends ClassicConverter {
  @Override
  public String convert(ILoggingEvent event) {
    LogContext call = LogContext.current();
    return call == null || call.traceId().isEmpty()
        ? ""
        : " trace_id=" + call.traceId() + " span_id=" + call.spanId();
  }
}
