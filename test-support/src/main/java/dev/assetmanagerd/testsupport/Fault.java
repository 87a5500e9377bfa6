package dev.assetmanagerd.testsupport;

import java.time.Duration;

/** What can go wrong between a client and the server. */
public sealed interface Fault {
  /** The proxy answers with this status. The server does not get the request. */
  record Status(int code) implements Fault {}

  /** The connection is reset after this many bytes of the response body. */
  record ResetResponse(long afterBytes) implements Fault {}

  /**
   * The connection is closed in an orderly way after this many bytes of the response body, although
   * more were announced.
   */
  record TruncateResponse(long afterBytes) implements Fault {}

  /** The response stops after this many bytes of its body. */
  record StallResponse(long afterBytes) implements Fault {}

  /** One bit of this byte of the response body is flipped. */
  record FlipResponse(long atByte) implements Fault {}

  /** One bit of this byte of the request body is flipped. */
  record FlipRequest(long atByte) implements Fault {}

  /** The connection is reset after this many bytes of the request body. */
  record ResetRequest(long afterBytes) implements Fault {}

  /** The server does not get this header, as if it did not support it. */
  record WithoutHeader(String name) implements Fault {}

  /** The client does not get this header of the response. */
  record WithoutResponseHeader(String name) implements Fault {}

  /** A request with this header is answered with this status. Others pass. */
  record RefuseHeader(String name, int code) implements Fault {}

  /** A request without this header is refused, as by a bucket policy. Others pass. */
  record RequireHeader(String name) implements Fault {}

  /** The request gets this status, and an error of S3 with this code. */
  record ErrorCode(int status, String code) implements Fault {}

  /** The server gets the request after this long a silence. */
  record Late(Duration by) implements Fault {}

  /** Both bodies are sent at this rate. */
  record Slow(int bytesPerSecond) implements Fault {}

  /** The request is read and never answered. */
  record BlackHole() implements Fault {}

  /** The server handles the request, but its response is dropped and the connection is reset. */
  record LostAnswer() implements Fault {}
}
