package dev.assetmanagerd.cli;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.signature.v1.AddSignatureRequest;
import dev.assetmanagerd.signature.v1.AddSignatureResponse;
import dev.assetmanagerd.signature.v1.GetSignaturesRequest;
import dev.assetmanagerd.signature.v1.GetSignaturesResponse;
import dev.assetmanagerd.signature.v1.SignatureServiceGrpc;
import dev.assetmanagerd.text.FileText;
import io.grpc.Status;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.Command;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.TypeConversionException;

/** {@code asset add-signature} and {@code asset verify}. */
final class SignatureCommands {
  private SignatureCommands() {}

  /** Reads a signature file. */
  static final class Signatures implements ITypeConverter<ByteString> {
    /** More than a node accepts. It keeps an image that was named by mistake out of memory. */
    private static final int MAX_BYTES = 64 << 10;

    @Override
    public ByteString convert(String file) {
      try (InputStream in = Files.newInputStream(Path.of(file))) {
        byte[] bytes = in.readNBytes(MAX_BYTES + 1);
        if (bytes.length == 0 || bytes.length > MAX_BYTES) {
          throw new TypeConversionException(
              file + " is " + (bytes.length == 0 ? "empty" : "too large for a signature"));
        }
        return ByteString.copyFrom(bytes);
      } catch (IOException e) {
        throw new TypeConversionException(FileText.describe(e));
      }
    }
  }

  @Command(
      name = "add-signature",
      description =
          "Adds a detached signature to an asset, and tells whether the node now accepts the asset.")
  static final class AddCommand extends ChangeCommand {
    @Parameters(index = "0", paramLabel = "ID", description = "Id of the asset.")
    private String id = "";

    @Parameters(
        index = "1",
        paramLabel = "FILE",
        converter = Signatures.class,
        description = "A Sigstore bundle, or an Ed25519 signature of the SHA-256.")
    private ByteString signature = ByteString.EMPTY;

    @Override
    int run(NodeClient client) {
      AddSignatureRequest request =
          AddSignatureRequest.newBuilder().setAssetId(id).setSignature(signature).build();
      AddSignatureResponse response =
          change(
              client,
              channel -> SignatureServiceGrpc.newBlockingStub(channel).addSignature(request));
      return print(
          response,
          Table.shown(
              response.getRefusal().isEmpty() ? "added" : "added, but " + response.getRefusal()));
    }
  }

  @Command(
      name = "verify",
      description =
          "Checks the signatures of an asset against the policy of the node. The exit code is 5 if it refuses them.")
  static final class VerifyCommand extends RemoteCommand {
    @Parameters(paramLabel = "ID|CHANNEL", description = "The asset.")
    private String id = "";

    @Override
    int run(NodeClient client) {
      GetSignaturesRequest request = GetSignaturesRequest.newBuilder().setAssetId(id).build();
      GetSignaturesResponse response =
          client.read(
              channel -> SignatureServiceGrpc.newBlockingStub(channel).getSignatures(request));
      boolean refused = !response.getRefusal().isEmpty();
      if (structured() || !refused) {
        String verdict =
            response.getRule().isEmpty()
                ? ": no rule applies, so nothing was checked"
                : ": signed as all rules require";
        print(response, response.getAssetId() + verdict);
      }
      if (refused) {
        throw new CallFailedException(Status.Code.FAILED_PRECONDITION, response.getRefusal());
      }
      return ExitCodes.OK;
    }
  }
}
