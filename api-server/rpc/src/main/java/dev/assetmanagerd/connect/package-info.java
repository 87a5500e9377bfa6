/**
 * Serves Connect, gRPC and gRPC-Web from plain grpc-java services on an Armeria server.
 *
 * <p>Start with {@code RpcServer}. {@code RpcHttpService} routes a request, and {@code
 * IncomingCallDispatcher} creates its {@code RpcServerCall} from these package-private parts:
 *
 * <ul>
 *   <li>Protocols: {@code RequestProtocol} chooses a {@code WireFormat}.
 *   <li>Requests: {@code RequestReader}, a {@code MessageReader} and the {@code MessageDecoder}.
 *   <li>Responses: a {@code ResponseWriter}, with {@code ErrorJson} or {@code GrpcTrailers}.
 *   <li>Encodings: a {@code MessageCodec} and a {@code Compression}.
 *   <li>Limits: {@code RequestMemoryBudget}, {@code ResponseMemoryBudget} and {@code
 *       ReadTimeoutBudget}.
 * </ul>
 *
 * <p>Network I/O runs on Armeria's event loops. {@code HandlerThreads} chooses where handlers run.
 *
 * <p>This package knows protocols, not assets. From the rest of the product, it may import only
 * general helpers.
 */
@NullMarked
package dev.assetmanagerd.connect;

import org.jspecify.annotations.NullMarked;
