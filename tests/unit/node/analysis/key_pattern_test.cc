#include "node/analysis/key_pattern.h"

#include <string>
#include <utility>

namespace holdfast::node {
namespace {

using namespace std::string_literals;

std::string pattern_of(std::string_view key) {
  std::string pattern;
  KeyPart part;
  for (KeyParts parts(key); parts.next(part);) pattern += part.text();
  return pattern;
}

TEST(KeyPattern, ReplacesTheIdsInTheKeysOfCommonFrameworks) {
  const std::pair<std::string, std::string> cases[] = {
      {"session:8f14e45f-ceea-467f-abcd-0a1b2c3d4e5f", "session:*"},
      {"user:42:cart", "user:*:cart"},
      {"user:{42}:cart", "user:{*}:cart"},
      {"user:jane.doe+shop@example.com:cart", "user:*:cart"},
      {"login_attempts_jane.doe@example.com", "login_attempts_*"},
      {"rate:203.0.113.7:2026-03-01T10", "rate:*:*"},
      {"sess:Xq-3fK_9aZrT0bLmW2cVu8HyPn5dEj7s", "sess:*"},
      {"order:01ARZ3NDEKTSV4RRFFQ69G5FAV", "order:*"},
      {"job12345", "job*"},
      {":1:django.contrib.sessions.cachex7k2m9q4w8e1r5t3y6u0i2o4p7a9s1d3", ":1:django.contrib.sessions.*"},
      {":1:views.decorators.cache.cache_page..GET.0cc175b9c0f1b6a831c399e269772661.d41d8cd98f00b204e9800998ecf8427e.en-us",
       ":1:views.decorators.cache.cache_page..GET.*.en-us"},
      {"views/products/show:0cc175b9c0f1b6a831c399e269772661/products/17-20260301101500123456",
       "views/products/show:*/products/*"},
      {"_session_id:2::0cc175b9c0f1b6a831c399e269772661", "_session_id:*::*"},
      {"laravel_database_laravel_cache_Ab3dEfGh1JkLmN0pQrStUvWxYz12AbCdEfGh3JkL", "laravel_database_laravel_cache_*"},
      {"stat:processed:2026-03-01", "stat:processed:*"},
      {"celery-task-meta-8f14e45f-ceea-467f-abcd-0a1b2c3d4e5f", "celery-task-meta-*"},
      {"bull:mail:1234:logs", "bull:mail:*:logs"},
      {"spring:session:sessions:expires:8f14e45f-ceea-467f-abcd-0a1b2c3d4e5f", "spring:session:sessions:expires:*"},
      {"products::17", "products::*"},
      {"\xac\xed\x00\x05t\x00\x0auser:12345"s, "*user:*"},
      {"blob:\x01\xff:/x"s, "blob:*"},
  };
  for (const auto& [key, pattern] : cases) EXPECT_EQ(pattern_of(key), pattern);
}

TEST(KeyPattern, KeepsNames) {
  for (const char* key :
       {"", ":", "queue:default", "_kombu.binding.celery", "api:v2:oauth2:i18n", "feed:face", "größe:käse",
        "findAllByUserIdAndType::all", "App\\Models\\UserProfile", "SPRING_SECURITY_CONTEXT"}) {
    EXPECT_EQ(pattern_of(key), key);
  }
}

TEST(KeyPattern, IsShortForAnyName) {
  EXPECT_EQ(pattern_of("page:" + std::string(1 << 20, 'x')), "page:*");
  EXPECT_EQ(pattern_of(std::string(200, 'x') + ":y"), std::string(KeyPart::kMaxBytes - 1, 'x') + "*:y");
  EXPECT_EQ(pattern_of("a:b:c:d:e:f:g:h:i:j:k:l:m:n"), "a:b:c:d:e:f:g:h:i:j:k:*");
  EXPECT_EQ(pattern_of(std::string(1000, ':')), ":::*");
}

TEST(KeyPattern, WidensWordByWord) {
  std::string steps;
  for (KeyPart part(":user_profile_bob42"); !part.is_any(); steps += " "s + std::string(part.text()))
    part = part.widened();
  EXPECT_EQ(steps, " :user_profile_bob* :user_profile_* :user_* :*");
  for (const char* text : {"", ":", "{*}", "*user", "--"}) EXPECT_TRUE(KeyPart(text).widened().is_any()) << text;
}

}  // namespace
}  // namespace holdfast::node
