package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.util.concurrent.Futures;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;

/**
 * Measures the console with 100,000 assets. It runs only by name: {@code -Dtest=ConsoleBenchmark}.
 */
class ConsoleBenchmark {
  private static final int ASSETS = 100_000;
  private static final int IN_FLIGHT = 50; // a node reads 64 locations at once

  private static final String NOTE_FIRST_VIEW =
      """
    new MutationObserver(() => {
      if (document.querySelector('h1') && !document.querySelector('[aria-busy]')) window.shown ??= performance.now();
    }).observe(document, {subtree: true, childList: true, attributes: true})
    """;

  private static final String SCROLL =
      """
    const view = document.querySelector('.long'), frames = [];
    for (let before = await new Promise(requestAnimationFrame); frames.length < 300; ) {
      view.scrollTop += 100;
      const now = await new Promise(requestAnimationFrame);
      frames.push(Math.round(now - before));
      before = now;
    }
    view.scrollTop = view.scrollHeight;
    frames.sort((a, b) => a - b);
    return `p50 ${frames[150]}, p99 ${frames[297]}`;
    """;

  @RegisterExtension final Clusters clusters = new Clusters();

  @Test
  void firstViewAndScrolling() throws Exception {
    Node node = clusters.start(1).leader();
    var request =
        RegisterAssetRequest.newBuilder()
            .setType(AssetType.ASSET_TYPE_ROOTFS)
            .setLocation(SampleAssets.uploadSmall(node, "oldest"))
            .putLabels("arch", "x86_64");
    var stub = AssetManagerServiceGrpc.newFutureStub(node.channel());
    for (int done = 0; done < ASSETS; done += IN_FLIGHT) {
      Futures.allAsList(
              IntStream.range(done, done + IN_FLIGHT)
                  .mapToObj(i -> stub.registerAsset(request.setName("image-" + i).build()))
                  .toList())
          .get();
    }
    try (Browser browser = new Browser()) {
      browser.screen(1280, "light");
      browser.driver.executeCdpCommand(
          "Page.addScriptToEvaluateOnNewDocument", Map.of("source", NOTE_FIRST_VIEW));
      for (String page : List.of("cluster", "cluster", "storage", "assets?text=999", "assets")) {
        browser.open(node, page);
        System.out.printf(
            "console: %s shown after %s ms%n",
            page, browser.driver.executeScript("return Math.round(shown)"));
      }
      System.out.printf(
          "console: ms a frame while scrolling: %s%n", browser.driver.executeScript(SCROLL));
      browser.awaitText("tbody", "oldest.img");
      assertThat(browser.texts("tbody tr")).hasSizeLessThan(100);
    }
  }
}
