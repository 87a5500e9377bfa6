package dev.assetmanagerd.clustertests.bench;

import com.google.common.collect.Multiset;
import java.util.List;
import java.util.Locale;
import java.util.function.ToDoubleFunction;
import java.util.stream.Stream;

/**
 * Numbers of S3 requests.
 *
 * @param put includes copies and the steps of multipart uploads
 */
record RequestCounts(double put, double list, double get, double head, double delete) {
  static final List<String> COLUMNS = List.of("PUT", "LIST", "GET", "HEAD", "DELETE");

  // The list prices of S3 Standard in us-east-1, in dollars. Deleting is free.
  private static final double WRITE_OR_LIST = 0.005 / 1000;
  private static final double READ = 0.0004 / 1000;

  static RequestCounts of(Multiset<CountingS3.Request> requests, CountingS3.Purpose... purposes) {
    ToDoubleFunction<String> count =
        verb ->
            Stream.of(purposes)
                .mapToInt(purpose -> requests.count(new CountingS3.Request(purpose, verb)))
                .sum();
    return new RequestCounts(
        count.applyAsDouble("PUT") + count.applyAsDouble("POST"),
        count.applyAsDouble("LIST"),
        count.applyAsDouble("GET"),
        count.applyAsDouble("HEAD"),
        count.applyAsDouble("DELETE"));
  }

  RequestCounts times(double factor) {
    return new RequestCounts(
        put * factor, list * factor, get * factor, head * factor, delete * factor);
  }

  double dollars() {
    return (put + list) * WRITE_OR_LIST + (get + head) * READ;
  }

  List<String> cells() {
    return Stream.of(put, list, get, head, delete)
        .map(count ->
            String.format(Locale.ROOT, count < 100 ? "%.1f" : "%,.0f", count).replace(".0", ""))
        .toList();
  }
}
