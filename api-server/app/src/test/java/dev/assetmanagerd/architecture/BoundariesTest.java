package dev.assetmanagerd.architecture;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Maps;
import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.lang.ArchRule;
import java.nio.charset.Charset;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The boundaries that the modules cannot enforce, and what no part of the program may do. */
@Tag("slow")
class BoundariesTest {
  private static final String ROOT = "dev.assetmanagerd.";
  private static final JavaClasses PROGRAM =
      new ClassFileImporter()
          .withImportOption(ImportOption.Predefined.DO_NOT_INCLUDE_TESTS)
          .withImportOption(location -> !location.contains("/s3server/")) // for tests, too
          .withImportOption(location -> !location.contains("-tests.jar"))
          .importPackages("dev.assetmanagerd");

  private static final String[] HTTP = {"com.linecorp.armeria..", "java.net.http..", "io.netty.."};

  @Test
  void allPartsAreLookedAt() {
    assertThat(PROGRAM.stream().map(JavaClass::getPackageName))
        .contains(
            ROOT + "registry",
            ROOT + "raft",
            ROOT + "storage.blob",
            ROOT + "storage.bounded",
            ROOT + "storage.nfs",
            ROOT + "storage.place",
            ROOT + "storage.s3",
            ROOT + "storage.scrub",
            ROOT + "cli",
            ROOT + "agent",
            ROOT + "server");
  }

  @Test
  void noPackageHasMoreThanSixtyClasses() {
    Map<String, Long> sizes =
        PROGRAM.stream()
            .filter(JavaClass::isTopLevelClass)
            .filter(any -> !any.getPackageName().endsWith(".v1")) // generated
            .collect(Collectors.groupingBy(JavaClass::getPackageName, Collectors.counting()));
    assertThat(Maps.filterValues(sizes, size -> size > 60)).isEmpty();
  }

  @Test
  void storageServesNoHttp() {
    check(
        noClasses()
            .that()
            .resideInAPackage(ROOT + "storage..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(HTTP));
  }

  @Test
  void theStateMachineKnowsNoHttp() {
    check(
        noClasses()
            .that()
            .resideInAnyPackage(ROOT + "registry..", ROOT + "raft..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(HTTP));
  }

  /** What is applied on every replica has to come out the same everywhere. */
  @Test
  void theRegistryKnowsNeitherRatisNorTimeNorChanceNorTheNetwork() {
    check(
        noClasses()
            .that()
            .resideInAPackage(ROOT + "registry..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(ROOT + "raft..", "org.apache.ratis..", "io.grpc..", "java.net..")
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(java.time.Clock.class)
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(java.time.Instant.class)
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(Random.class)
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(java.util.UUID.class)
            .orShould()
            .callMethod(System.class, "nanoTime"));
  }

  @Test
  void onlyTheRaftAdapterKnowsRatisAndOnlyTheRegistryAndWhatIsImportedSqlite() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "raft..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("org.apache.ratis.."));
    check(
        noClasses()
            .that()
            .resideOutsideOfPackages(
                ROOT + "registry..", ROOT + "raft..", ROOT + "importer.olddaemon..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("java.sql..", "org.sqlite.."));
  }

  @Test
  void onlyTheObjectStoreKnowsTheAwsSdk() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "storage.s3..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("software.amazon.."));
  }

  @Test
  void onlyWhatObservesCallsKnowsOpenTelemetry() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "telemetry..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.opentelemetry.."));
  }

  @Test
  void onlyTheServerPutsThePartsTogether() {
    check(
        noClasses()
            .that()
            .resideOutsideOfPackage(ROOT + "server..")
            .should()
            .dependOnClassesThat()
            .resideInAPackage(ROOT + "server.."));
    check(
        classes()
            .that()
            .resideInAPackage(ROOT + "config..")
            .should()
            .onlyBeAccessed()
            .byAnyPackage(
                ROOT + "config",
                ROOT + "dev",
                ROOT + "doctor",
                ROOT + "admin",
                ROOT + "setup",
                ROOT + "server"));
  }

  @Test
  void noTwoFoldersImportEachOther() {
    check(slices().matching(ROOT + "(**)").should().beFreeOfCycles());
  }

  @Test
  void onlyTheConfigurationAndOneClassOfTheCommandLineReadTheEnvironment() {
    check(
        noClasses()
            .that()
            .doNotHaveFullyQualifiedName(ROOT + "cli.base.UserEnvironment")
            .and()
            .resideOutsideOfPackage(ROOT + "config..")
            .should()
            .callMethod(System.class, "getenv")
            .orShould()
            .callMethod(System.class, "getenv", String.class));
  }

  @Test
  void nobodySleepsOrAsksTheWallClockOrChanceBehindTheCallersBack() {
    check(
        noClasses()
            .should()
            .callMethod(Thread.class, "sleep", long.class)
            .orShould()
            .callMethod(Thread.class, "sleep", long.class, int.class)
            .orShould()
            .callMethod(Math.class, "random")
            .orShould()
            .dependOnClassesThat()
            .areAssignableTo(ThreadLocalRandom.class)
            .orShould()
            .callMethod(java.time.Instant.class, "now"));
    check(
        noClasses()
            .that()
            // The leader's stamps are where wall time comes from.
            .doNotHaveFullyQualifiedName(ROOT + "raft.RaftEngine")
            .should()
            .callMethod(System.class, "currentTimeMillis"));
  }

  @Test
  void textIsNeverReadOrWrittenInThePlatformsCharset() {
    check(
        noClasses()
            .should()
            .callMethod(Charset.class, "defaultCharset")
            .orShould()
            .callConstructor(String.class, byte[].class)
            .orShould()
            .callMethod(String.class, "getBytes")
            .orShould()
            .callConstructor(java.io.InputStreamReader.class, java.io.InputStream.class)
            .orShould()
            .callConstructor(java.io.FileReader.class, String.class)
            .orShould()
            .callConstructor(java.io.FileWriter.class, String.class));
  }

  private static void check(ArchRule rule) {
    rule.check(PROGRAM);
  }
}
