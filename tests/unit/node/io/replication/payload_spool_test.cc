#include "node/io/replication/payload_spool.h"

#include <gtest/gtest.h>

#include <cerrno>
#include <string>

#include "tests/support/faulty_file_system.h"

namespace holdfast::node {
namespace {

using test::FaultyFileSystem;

std::string content(const std::string& path) {
  PosixFileSystem files;  // memory has a path of the machine
  return read_whole_file(files, path).value_or("");
}

std::string pattern(size_t size) {
  std::string bytes(size, 0);
  for (size_t i = 0; i < size; ++i) bytes[i] = static_cast<char>((i * 2654435761) >> 9);
  return bytes;
}

TEST(PayloadSpool, IsAFileThatGoesWithIt) {
  FaultyFileSystem files;
  {
    PayloadSpool spool(files);
    ASSERT_TRUE(spool.begin("spool", 6));
    ASSERT_TRUE(spool.append("abc"));
    ASSERT_TRUE(spool.append("def"));
    EXPECT_FALSE(spool.in_memory());
    EXPECT_EQ(read_whole_file(files, spool.path()), "abcdef");
  }
  EXPECT_FALSE(files.exists("spool"));
}

TEST(PayloadSpool, GoesOnInMemoryWhereTheDiskIsFull) {
  FaultyFileSystem files;
  files.set_capacity(6'000'000);  // a part of the second piece is written
  PayloadSpool spool(files);
  const std::string first = pattern(5'000'000), second = pattern(4'000'000);
  ASSERT_TRUE(spool.begin("spool", std::nullopt));
  ASSERT_TRUE(spool.append(first));
  ASSERT_TRUE(spool.append(second));
  EXPECT_TRUE(spool.in_memory());
  EXPECT_FALSE(files.exists("spool"));
  EXPECT_TRUE(content(spool.path()) == first + second);
}

TEST(PayloadSpool, ForgetsOnlyWhatWasRead) {
  FaultyFileSystem files;
  PayloadSpool spool(files);
  const std::string bytes = pattern(10'000'000);
  files.fail_operation(FaultyFileSystem::Operation::open, EROFS);
  ASSERT_TRUE(spool.begin("spool", std::nullopt));
  ASSERT_TRUE(spool.append(bytes));
  constexpr size_t kRead = 9'000'000;
  spool.forget_below(kRead);
  const std::string left = content(spool.path());
  ASSERT_EQ(left.size(), bytes.size());
  EXPECT_EQ(left[0], '\0');
  EXPECT_TRUE(left.substr(kRead) == bytes.substr(kRead));
  spool.remove();
  EXPECT_TRUE(spool.empty());
}

}  // namespace
}  // namespace holdfast::node
