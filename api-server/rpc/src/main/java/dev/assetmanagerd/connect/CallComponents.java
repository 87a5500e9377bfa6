package dev.assetmanagerd.connect;

import io.grpc.Attributes;
import io.grpc.Context;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * The parts of a call.
 *
 * @param codec encodes the response's messages
 * @param unsent counts the response until it has left the process
 * @param executor runs the handler
 * @param context carries the deadline; cancelled when the call ends
 * @param authority the host that the caller addressed
 * @param requests decodes the request's messages
 * @param responseEncoding how the response's messages may be compressed
 */
record CallComponents(
    RpcMethod method,
    MessageCodec codec,
    ResponseWriter writer,
    ResponseMemoryBudget.Account unsent,
    Executor executor,
    Context.CancellableContext context,
    Attributes attributes,
    @Nullable String authority,
    MessageDecoder requests,
    Compression responseEncoding) {}
