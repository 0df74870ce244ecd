#include "node/json/text.h"

#include <gtest/gtest.h>

#include <cmath>

#include "common/base/random.h"
#include "node/json/parser.h"
#include "node/types/shape.h"

namespace holdfast::node::json {
namespace {

std::string reprinted(std::string_view text) {
  const auto document = parse(text);
  if (!document) return document.error().text;
  std::string out;
  append_text(out, document->root());
  EXPECT_EQ(text_size(document->root()), out.size());
  // A file delivers the text in arbitrary pieces.
  for (const size_t size : {1, 2, 7, 61, 4999}) {
    const auto read = [&](const TakePiece& take) {
      for (size_t at = 0; at < text.size(); at += size) take(std::string(text.substr(at, size)));
    };
    std::string again;
    append_text(again, parse_pieces(read, kMaxDepth).value_or(Document()).root());
    EXPECT_TRUE(again == out) << "in pieces of " << size << ": " << again.substr(0, 300);
  }
  return out;
}

TEST(JsonText, NumbersHaveOneSpelling) {
  const std::string same =
      "[0,63,64,255,256,-1,-256,-257,18446744073709551615,-9223372036854775808,0.0,-0.0,1.0,-0.05,838860.7,838860.8,"
      "0.00001,0.000012345678,1e-6,1.5e-10,1000000000000000.0,1e16,1.25e100,5e-324,1.7976931348623157e308]";
  EXPECT_EQ(reprinted(same), same);
  EXPECT_EQ(reprinted("[-0,1E2,1.50,1e-400,-1e-400,18446744073709551616,-9223372036854775809]"),
            "[-0.0,100.0,1.5,0.0,-0.0,1.8446744073709552e19,-9.223372036854776e18]");
  EXPECT_EQ(reprinted("-0"), "-0.0");
  EXPECT_EQ(reprinted("-0" + std::string(40, ' ')), "-0.0");
}

TEST(JsonText, EveryDoubleSurvivesStorageAndText) {
  SeededRandom random(1);
  for (int round = 0; round < 30000; ++round) {
    const uint64_t bits = random.next();
    const double decimal =
        static_cast<double>(static_cast<int64_t>(bits) >> random.below(64)) / std::pow(10, random.below(12));
    for (const double value :
         {std::bit_cast<double>(bits), double{std::bit_cast<float>(static_cast<uint32_t>(bits))}, decimal}) {
      if (!std::isfinite(value)) continue;
      std::string text;
      append_text(text, Document::real(value).root());
      const Document parsed = *parse(text + std::string(round % 50, ' '));
      ASSERT_TRUE(round % 20 != 0 || reprinted(text) == text);
      ASSERT_EQ(parsed.root().kind(), Kind::real) << text;
      ASSERT_EQ(std::bit_cast<uint64_t>(parsed.root().real()), std::bit_cast<uint64_t>(value)) << text;
    }
  }
}

TEST(JsonText, StringsHaveOneSpellingAtAnyLength) {
  struct Piece {
    std::string_view sent, stored, plain;
  };
  constexpr Piece kPieces[] = {{"a", "a", "a"},
                               {"é", "é", "é"},
                               {"😀", "😀", "😀"},
                               {"\\u20AC", "€", "€"},
                               {"\\ud83d\\ude00", "😀", "😀"},
                               {"\\/", "/", "/"},
                               {"\\u000A", "\\n", "\n"},
                               {"\\u001F", "\\u001f", "\x1f"},
                               {"\\u0000", "\\u0000", {"\0", 1}},
                               {"\\\\u", "\\\\u", "\\u"},
                               {"\\\"", "\\\"", "\""}};
  SeededRandom random(2);
  for (int round = 0; round < 200; ++round) {
    std::string sent, stored, plain, scratch;
    const double escapes = round % 3 == 0 ? 0.001 : 1;
    for (size_t left = random.below(round % 2 == 0 ? 8 : 5000); left > 0; --left) {
      const Piece& piece = kPieces[random.below(random.chance(escapes) ? std::size(kPieces) : 3)];
      sent += piece.sent;
      stored += piece.stored;
      plain += piece.plain;
    }
    ASSERT_TRUE(reprinted(fmt::format(R"({{"{0}":"{0}"}})", sent)) == fmt::format(R"({{"{0}":"{0}"}})", stored))
        << round;
    ASSERT_TRUE(unescape(stored, scratch) == plain);
    ASSERT_EQ(unescaped_size(stored), plain.size());
    ASSERT_TRUE(is_utf8(plain));
  }
}

TEST(JsonText, ACharacterMayStraddleTheParsersBuffers) {
  for (const auto& [sent, stored] :
       {std::pair{"😀", "😀"}, {"\\ud83d\\ude00", "😀"}, {"\\u20ac", "€"}, {"\\t", "\\t"}}) {
    for (const size_t boundary : {4096, 4999}) {
      for (size_t before = boundary - 24; before <= boundary; ++before) {
        const auto text = [&](const char* middle) {
          return fmt::format(R"("\n{:{}}{}{:4200}")", "", before, middle, "");
        };
        ASSERT_TRUE(reprinted(text(sent)) == text(stored)) << sent << " after " << before;
      }
    }
  }
}

TEST(JsonText, OtherTextsMayBeParsedBetweenTwoPieces) {
  const auto read = [](const TakePiece& take) {
    take(R"({"a":[1,)");
    EXPECT_EQ(reprinted("[true]"), "[true]");
    EXPECT_FALSE(parse("[["));
    take("2]}");
  };
  std::string text;
  append_text(text, parse_pieces(read, kMaxDepth)->root());
  EXPECT_EQ(text, R"({"a":[1,2]})");
}

TEST(JsonText, InvalidUtf8IsRefused) {
  for (const std::string bad :
       {"\x80", "\xc3", "\xc0\xaf", "\xe0\x80\xaf", "\xed\xa0\x80", "\xf4\x90\x80\x80", "\xff"}) {
    EXPECT_FALSE(is_utf8(bad));
    EXPECT_TRUE(reprinted('"' + bad + '"').starts_with("invalid UTF-8"));
    EXPECT_TRUE(reprinted("\"\\n" + bad + "    \"").starts_with("invalid UTF-8"));
  }
  for (const char* surrogate : {R"("\ud800")", R"("\udc00")", R"("\ud800\u0041")"}) EXPECT_FALSE(parse(surrogate));
}

TEST(JsonText, AnErrorNamesItsCauseAndPlace) {
  EXPECT_EQ(reprinted("[1,\r\n 2 3]"), "unexpected `3` at line 2 column 4");
  EXPECT_EQ(reprinted("{} x"), "trailing characters at line 1 column 4");
  EXPECT_EQ(reprinted({}), "unexpected end of the text at line 1 column 1");
  EXPECT_EQ(reprinted("\xef\xbb\xbf{}"), "unexpected byte order mark at line 1 column 1");
  EXPECT_EQ(reprinted("1e400"), "number out of range at line 1 column 6");
  EXPECT_EQ(reprinted(std::string(100000, '[')), "recursion limit of 127 levels exceeded at line 1 column 128");
  EXPECT_FALSE(parse(R"({"a":[")" + std::string(5000, 'x') + R"(",{"b")"));
  EXPECT_EQ(parse(std::string(128, '[') + std::string(128, ']'), kMaxDepth)->root().depth(), 128U);
}

TEST(JsonText, ARepeatedNameKeepsItsFirstPositionAndNeverBecomesAShape) {
  for (size_t round = 0; round < 2 * Shape::kSightings; ++round) {
    ASSERT_EQ(reprinted(R"({"a":")" + std::string(round % 8 == 0 ? 5000 : 1, 'x') + R"(","b":2,"\u0061":3,"a":4})"),
              R"({"a":4,"b":2})");
  }
}

TEST(JsonText, FrequentNamesAreStoredOnce) {
  const std::string text = R"({"a rather long name":1,"":19.99})";
  for (size_t round = 0; round < 2 * Shape::kSightings; ++round) ASSERT_EQ(reprinted(text), text);
  EXPECT_EQ(parse(text)->root().memory_bytes(), 9U);
}

TEST(JsonText, SavingOneValueRepeatedlyCreatesNoShape) {
  const std::string text = R"({"the only cart with this item":1})";
  for (uint32_t round = 0; round < 3 * Shape::kSightings; ++round)
    ASSERT_FALSE(is_shaped(parse(text, kMaxDepth, 7)->root().bytes()));
  for (uint32_t key = 1; key <= 2 * Shape::kSightings; ++key) ASSERT_TRUE(parse(text, kMaxDepth, key));
  EXPECT_TRUE(is_shaped(parse(text, kMaxDepth, 7)->root().bytes()));
}

TEST(JsonText, NamesMayRepeatAnywhereInALargeObject) {
  std::string text, expected;
  for (int i = 0; i < 3000; ++i) {
    const std::string member = fmt::format(R"(,"{}":"{:{}}")", i % 1000, i, i % 501 == 0 ? 5000 : 40);
    text += member;
    if (i >= 2000) expected += member;
  }
  EXPECT_TRUE(reprinted('{' + text.substr(1) + '}') == '{' + expected.substr(1) + '}');
  EXPECT_FALSE(parse('{' + text.substr(1)));
}

TEST(JsonText, SpacingLeavesEmptyContainersOnOneLine) {
  const Document document = *parse(R"({"x":[true,[]],"y":{"z":{}}})");
  std::string out;
  append_spaced_text(out, document.root(), {"-", "|", " "}, 1);
  EXPECT_EQ(out, R"({|--"x": [|---true,|---[]|--],|--"y": {|---"z": {}|--}|-})");
}

}  // namespace
}  // namespace holdfast::node::json
