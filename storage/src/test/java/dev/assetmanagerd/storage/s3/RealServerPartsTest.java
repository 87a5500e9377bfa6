package dev.assetmanagerd.storage.s3;

import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedClass;
import org.junit.jupiter.params.provider.MethodSource;

@Tag("slow")
@Timeout(180)
@ParameterizedClass(allowZeroInvocations = true)
@MethodSource("dev.assetmanagerd.testsupport.RealServer#chosen")
class RealServerPartsTest extends S3UploadPartStoreTest {
  private final RealServer kind;

  RealServerPartsTest(RealServer kind) {
    this.kind = kind;
  }

  @Override
  S3Server server() throws IOException {
    return kind.shared();
  }

  @Override
  protected void assumeListing() {
    assumeTrue(kind != RealServer.SEAWEEDFS, "does not apply to this server");
  }
}
