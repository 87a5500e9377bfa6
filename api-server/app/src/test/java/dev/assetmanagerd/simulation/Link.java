package dev.assetmanagerd.simulation;

import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.vm.v1.HostState;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;

/** The network between one agent process and the cluster. */
final class Link implements ClientInterceptor {
  private final Set<Carried<?, ?>> open = ConcurrentHashMap.newKeySet();
  private final Set<MethodDescriptor<?, ?>> losing = ConcurrentHashMap.newKeySet();
  private final AtomicInteger hurriedReports = new AtomicInteger();
  private final Consumer<HostState> tap;
  private volatile boolean cut;
  private volatile boolean claimsDoubted;

  /** The claims in the agent's last report, by the names of their VMs. */
  volatile Map<String, HostState> reportedClaims = Map.of();

  /**
   * @param tap sees the messages about ownership, so that they can be delivered again later
   */
  Link(Consumer<HostState> tap) {
    this.tap = tap;
  }

  void cut() {
    cut = true;
    open.forEach(Carried::reset);
  }

  void heal() {
    cut = false;
  }

  /** The next such call takes effect, but the agent sees a broken connection. */
  void loseNextAnswer(MethodDescriptor<?, ?> method) {
    losing.add(method);
  }

  /**
   * Skips the seconds for which a node holds an idle agent's report, and waits for the exchange.
   */
  void exchangeReports() {
    hurriedReports.set(2); // the second shows that the agent has handled the first answer
    Script.await(
        "the agent reports",
        () -> {
          open.stream().filter(call -> call.idleReport).forEach(Carried::reset);
          return hurriedReports.get() <= 0;
        });
  }

  /** Exchanges reports until the cluster has nothing more to tell the agent about its VMs. */
  void catchUp() {
    Script.await(
        "the agent reports only claims that hold",
        () -> {
          exchangeReports();
          return !claimsDoubted;
        });
  }

  @Override
  public <Q, S> ClientCall<Q, S> interceptCall(
      MethodDescriptor<Q, S> method, CallOptions options, Channel next) {
    Context.CancellableContext connection = Context.current().withCancellation();
    Context previous = connection.attach();
    try {
      return new Carried<>(next.newCall(method, options), connection, losing.remove(method));
    } finally {
      connection.detach(previous);
    }
  }

  private final class Carried<Q, S> extends SimpleForwardingClientCall<Q, S> {
    private final Context.CancellableContext connection;
    private final boolean losesAnswer;
    private volatile boolean wasReset;
    private volatile boolean idleReport;
    private volatile boolean hurriedReport;

    Carried(ClientCall<Q, S> call, Context.CancellableContext connection, boolean losesAnswer) {
      super(call);
      this.connection = connection;
      this.losesAnswer = losesAnswer;
    }

    void reset() {
      wasReset = true;
      connection.cancel(null);
    }

    @Override
    public void start(Listener<S> listener, Metadata headers) {
      open.add(this);
      if (cut) {
        reset();
      }
      super.start(
          new SimpleForwardingClientCallListener<>(listener) {
            @Override
            public void onMessage(S answer) {
              if (!losesAnswer) {
                super.onMessage(answer);
              }
              if (hurriedReport) {
                claimsDoubted = ((ReportResponse) answer).getDoubtedVmsCount() > 0;
                hurriedReports.decrementAndGet();
              }
            }

            @Override
            public void onClose(Status status, Metadata trailers) {
              open.remove(Carried.this);
              if (wasReset || losesAnswer) {
                super.onClose(
                    Status.UNAVAILABLE.withDescription("connection reset"), new Metadata());
              } else {
                super.onClose(status, trailers);
              }
            }
          },
          headers);
    }

    @Override
    @SuppressWarnings("unchecked") // a report is replaced by a report
    public void sendMessage(Q message) {
      if (message instanceof HostState state && !wasReset) {
        tap.accept(state);
      } else if (message instanceof ReportRequest report) {
        reportedClaims = report.getClaimsMap();
        hurriedReport = hurriedReports.get() > 0;
        idleReport = !hurriedReport;
        message = hurriedReport ? (Q) report.toBuilder().setWaitMillis(0).build() : message;
      }
      super.sendMessage(message);
    }
  }
}
