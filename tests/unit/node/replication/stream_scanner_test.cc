#include "node/replication/stream_scanner.h"

#include <gtest/gtest.h>

#include <string>

namespace holdfast::node {
namespace {

TEST(StreamScanner, OnlyWholeCommandsAndTransactionsAreComplete) {
  const std::string ping = "*1\r\n$4\r\nPING\r\n", multi = "*1\r\n$5\r\nMULTI\r\n", exec = "*1\r\n$4\r\nexec\r\n";
  const std::string stream = ping + multi + ping + exec + multi + ping;
  const size_t first = ping.size(), second = stream.rfind(multi);
  for (size_t step = 1; step <= stream.size(); ++step) {
    StreamScanner scanner(100, false);
    for (size_t at = 0; at < stream.size(); at += step) {
      scanner.scan(std::string_view(stream).substr(at, step));
      const size_t scanned = std::min(at + step, stream.size());
      ASSERT_EQ(scanner.end(), 100 + scanned);
      ASSERT_EQ(scanner.complete(), scanned >= second ? 100 + second : scanned >= first ? 100 + first : 0);
    }
  }
}

TEST(StreamScanner, ItCanBeginInsideATransaction) {
  StreamScanner scanner(100, true);
  scanner.scan("PING\r\n");
  EXPECT_EQ(scanner.complete(), 0);
  scanner.scan("EXEC\r\n");
  EXPECT_EQ(scanner.complete(), 112);
}

TEST(StreamScanner, NothingCountsAfterAProtocolError) {
  StreamScanner scanner(0, false);
  scanner.scan("PING\r\n*1\r\n!\r\n");
  scanner.scan("PING\r\n");
  EXPECT_EQ(scanner.complete(), 6);
}

}  // namespace
}  // namespace holdfast::node
