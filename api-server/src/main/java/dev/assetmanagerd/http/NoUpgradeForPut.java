package dev.assetmanagerd.http;

import io.netty.buffer.ByteBuf;
import io.netty.channel.ChannelHandler;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.nio.charset.StandardCharsets;

/**
 * Keeps a connection without TLS at HTTP/1.1 if it begins with a PUT.
 *
 * <p>Armeria grants {@code Upgrade: h2c} before it has read the body, and has no setting against
 * it. curl then sends frames of HTTP/2, which Armeria takes for the body, and the upload hangs.
 */
final class NoUpgradeForPut extends ChannelInboundHandlerAdapter {
  private static final String PUT = "PUT ";

  @Override
  public void channelRead(ChannelHandlerContext ctx, Object message) {
    if (message instanceof ByteBuf bytes
        && bytes.readableBytes() >= PUT.length()
        && bytes
            .toString(bytes.readerIndex(), PUT.length(), StandardCharsets.US_ASCII)
            .equals(PUT)) {
      // Armeria adds its handlers for HTTP/1.1 when it has seen four bytes.
      ctx.fireChannelRead(bytes.readRetainedSlice(PUT.length()));
      for (ChannelHandler handler : ctx.pipeline().toMap().values()) {
        if (handler.getClass().getSimpleName().equals("HttpServerUpgradeHandler")) {
          ctx.pipeline().remove(handler);
        }
      }
    }
    ctx.fireChannelRead(message);
    ctx.pipeline().remove(this);
  }
}
