#include "node/json/path/path.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "node/json/parser.h"
#include "node/json/path/regex_syntax.h"
#include "node/json/text.h"

namespace holdfast::node::json {
namespace {

using ::testing::HasSubstr;

class JsonPaths : public ::testing::Test {
 protected:
  void store(std::string_view text) { document = parse(text, kMaxDepth).value(); }

  // Returns the selected values separated by spaces, or the error. It also checks their locations.
  std::string get(std::string_view text) const {
    const Result<Path> path = Path::parse(text);
    if (!path) return path.error().text;
    const Result<Matches> matches = path->select(document.root());
    if (!matches) return matches.error().text;
    std::string out;
    for (size_t i = 0; i < matches->size(); ++i) {
      if (i > 0) out += ' ';
      append_text(out, matches->value(i));
      const OwnedLocation location = matches->location(i);
      EXPECT_TRUE(document.at({location.data(), location.size()}).bytes() == matches->value(i).bytes()) << text;
    }
    return out;
  }

  size_t count(std::string_view text) const { return Path::parse(text).value().select(document.root()).value().size(); }
  void selects(std::string_view text, std::string_view expected) const { EXPECT_EQ(get(text), expected) << text; }
  void fails(std::string_view text, const char* why) const {
    EXPECT_THAT(get(text), HasSubstr(why)) << text.substr(0, 80);
  }
  void invalid(std::initializer_list<std::string_view> texts) const {
    for (const std::string_view text : texts) fails(text, "invalid JSON path");
  }

  static std::string times(size_t count, std::string_view text) {
    std::string out;
    while (count-- > 0) out += text;
    return out;
  }
  static std::string match(std::string_view pattern) {
    std::string scratch;
    return fmt::format(R"($[?match(@,"{}")])", escape(pattern, scratch));
  }
  static std::string tilde(std::string_view pattern) {
    std::string scratch;
    return fmt::format(R"($[?@=~"{}"])", escape(pattern, scratch));
  }

  Document document;
};

TEST_F(JsonPaths, LegacyPathsSelectLikeJsonPaths) {
  store(R"({"k":[4,5],"$ref":5})");
  for (const char* path : {"k[1]", ".k[1]", "['k'][1]", ".['k'].[1]", "..[1]", "*[1]", "$ref", "k[?@>4]"}) {
    selects(path, "5");
    EXPECT_TRUE(Path::parse(path)->is_legacy()) << path;
  }
  for (const char* path : {"$", "$.k", "$[0]", "$\n.k"}) EXPECT_FALSE(Path::parse(path)->is_legacy()) << path;
  for (const char* path : {"$", "."}) {
    selects(path, R"({"k":[4,5],"$ref":5})");
    EXPECT_TRUE(Path::parse(path)->is_root());
  }
}

TEST_F(JsonPaths, DescribeTheirLastSegment) {
  store(R"({"k":{"m":1},"n":{}})");
  EXPECT_EQ(Path::parse(R"($[0,1]['"'])")->last_name(), R"(\")");
  for (const char* path : {"$", "$.k[0]", "$..k", "$['k','n']"}) EXPECT_FALSE(Path::parse(path)->last_name()) << path;
  EXPECT_TRUE(Path::parse("$.k[-1]['m']")->is_singular());
  for (const char* path : {"$.*.m", "$..k", "$[0,1]", "$[0:1]"}) EXPECT_FALSE(Path::parse(path)->is_singular()) << path;
  EXPECT_EQ(Path::parse("$.*['x','y']")->select_parents(document.root())->size(), 2u);
  EXPECT_EQ(Path::parse("$.n.x")->select_parents(document.root())->location(0), OwnedLocation{1});
  EXPECT_TRUE(Path::parse("$..x")->select_parents(document.root())->location(0).empty());
}

TEST_F(JsonPaths, NamesMatchInEverySpelling) {
  store(R"({"q\"'":1,"\n/\\":2,"é😀":3,"9-_`~+#%$^/:":4,"\u0000":5})");
  selects(R"($['q"\'',"q\"'",'\u0071\u0022\u0027'])", "1 1 1");
  selects(R"($['\u000A\/\\',"\n/\u005c"])", "2 2");
  selects(R"($['\u00E9\ud83d\uDE00','\u0000'])", "3 5");
  selects("$.é😀", "3");
  selects("$.9-_`~+#%$^/:", "4");
  invalid({R"($['q\"'])", R"($["q\'"])", R"($['\x41'])", R"($['\ud83d'])", R"($['\ude00\ud83d'])", R"($['\u12'])"});
  selects("$['\n/\\\\']", "2");
  invalid({"$['a\\\nb']", std::string_view("$['\0']", 6), "$['k", "$['k\\", "$[k]", "$.k&", "$.k m",
           std::string_view("$.k\0", 4)});
  fails("$.\xff", "not valid UTF-8");
}

TEST_F(JsonPaths, BlanksAreAllowedOnlyWhereTheGrammarHasThem) {
  store(R"({"k":[1,2,3]})");
  selects("$ \t\r\n.k [ 0 , 1 : 2 : 1 , ? ! ( @ < count( $ .k [ * ] ) ) ]", "1 2 3");
  invalid({"", " $.k", "$ ", "$.k ", "$. k", "$. [0]", "$.. k", "$.", "$..", "$...k", "$[\f0]", "$[?length (@)>0]"});
  selects("$.k[1;2]", "invalid JSON path at position 6: expected ',' or ']'");
}

TEST_F(JsonPaths, IndexesAndSlicesSelectElements) {
  store("[0,1,2,3,[]]");
  selects("$[3,-4,3,5]", "3 1 3");
  selects("$[-70]", "0");
  selects("$[4][-1,::-1,:]", "");
  selects("$[-70:2,3:70]", "0 1 3 []");
  selects("$[70:-70:-2]", "[] 2 0");
  selects("$[::0,3:1,1:3:-1,-70::-1]", "");
  selects("$[-0,:-0,-0:2]", "0 0 1");
  selects("$[-9223372036854775808,9223372036854775807,3:9223372036854775807]", "0 3 []");
  invalid({"$[02]", "$[-02]", "$[-]", "$[2.0]", "$[1e1]", "$[,2]", "$[:::]", "$[1:9223372036854775808]"});
  invalid({"$[1:2:-0]", "$[1:2:9223372036854775807]", "$[9223372036854775807::-1]"});
}

TEST_F(JsonPaths, SlicesCrossTheRunsOfLargeArrays) {
  std::string text = "[0";
  for (int i = 1; i < 3000; ++i) text += "," + std::to_string(i);
  store(text + "]");
  for (const int step : {1, 3, 127, 128, 129, -1, -5, -127, -128, -700}) {
    std::string expected;
    for (int i = 1500 + step; i >= 0 && i < 3000; i += step) expected += " " + std::to_string(i);
    selects("$[1500::" + std::to_string(step) + "]", "1500" + expected);
  }
}

TEST_F(JsonPaths, DescendantsFollowTheirAncestors) {
  store(R"({"p":[{"x":1,"y":2}],"x":3,"q":{"x":4}})");
  selects("$..['y','x']", "3 2 1 4");
  selects("$..*..x", "1 4 1");
  selects("$..[?@>1]", "3 2 4");
}

TEST_F(JsonPaths, FiltersCombineConditions) {
  store("[1,2,3,[4],[null]]");
  selects("$[?@==1||@>1&&@>=3]", "1 3");
  selects("$[?(@==1||@>1)&&!(@<=2)]", "3");
  selects("$[?(true)&&@==2]", "2");
  selects("$[?@[0]]", "[4] [null]");
  selects("$[?@[?@>$[2]]]", "[4]");
  selects("$[?@==count($[?@>$[0]])]", "2");
  invalid({"$[?]", "$[?()]", "$[?1]", "$[?!@==1]", "$[?!!@]", "$[?(@)==1]", "$[?1<@<3]", "$[?@=1]", "$[?@&@]"});
  invalid({"$[?false]", "$[?!true]", "$[?@==[4]]", "$[?@==Null]", "$[?@==+1]", "$[?@==.5]", "$[?@==5.]", "$[?@==-]"});
}

TEST_F(JsonPaths, AComparisonHoldsIfAnySelectedValueSatisfiesIt) {
  store(R"([[1,2],[2],[],{"k":{"k":"v"}}])");
  selects("$[?@[*]==2]", "[1,2] [2]");
  selects("$[?2>@[1,0]]", "[1,2]");
  selects("$[?@[-1:]==1]", "");
  selects("$[?@[:]!=2&&!@.k]", "[1,2] []");
  selects("$[?@..k=~'v']", R"({"k":{"k":"v"}})");
  selects("$[?@.*<$[1].*]", "[1,2]");
  selects("$[?$[0].*==@[?@>$[?@.*==1].*]]", "[1,2] [2]");
  invalid({"$[?@['k',1]==2]", "$[?2==@[*,*]]", "$[?@[0:1,1]==2]"});
}

TEST_F(JsonPaths, NumbersCompareExactly) {
  store("[9007199254740993,18446744073709551615,-9223372036854775807,0]");
  selects("$[?@==9007199254740992.0]", "");
  selects("$[?@>9007199254740992.0&&@<18446744073709551616.0]", "9007199254740993 18446744073709551615");
  selects("$[?@>-9223372036854775808.0&&@<0]", "-9223372036854775807");
  selects("$[?@==-0.0]", "0");
}

TEST_F(JsonPaths, StringsCompareByTheirCharacters) {
  store(R"(["\n","\"","A","é😀\u0001",7])");
  selects("$[?@<'A']", R"("\n" "\"")");
  selects("$[?@>'z'&&length(@)==3]", R"("é😀\u0001")");
}

TEST_F(JsonPaths, EqualityIsDeepAndIgnoresTheOrderOfMembers) {
  store(R"({"x":[1,true],"y":null})");
  EXPECT_TRUE(equal(document.root(), parse(R"({"y":null,"x":[1.0,true]})")->root()));
  for (const char* other :
       {R"({"x":[1,false],"y":null})", R"({"x":[1,true],"z":null})", R"({"x":[1,true]})", "[[1,true],null]"}) {
    EXPECT_FALSE(equal(document.root(), parse(other)->root())) << other;
  }
}

TEST_F(JsonPaths, TwoMissingMembersAreNotEqual) {
  store("[{}]");
  selects("$[?@.x==@.y||@.x<=@.y||@.x==null||length(@.x)==0]", "");
  selects("$[?@.x!=@.y&&@.x==value(@.y)&&length(@.x)==length(1)]", "{}");
}

TEST_F(JsonPaths, FunctionsMustBeWellTyped) {
  store(R"([[5],[5,5],{"k":[5]}])");
  selects("$[?value(@.*)==5]", "[5]");
  selects("$[?count(@..*)==2&&length(@)==1]", R"({"k":[5]})");
  invalid({"$[?length(@)]", "$[?!value(@)]", "$[?length(@.*)>0]", "$[?length(@>1)>0]", "$[?count(value(@))>0]"});
  invalid({"$[?value(5)==5]", "$[?match(@)]", "$[?match(@.*,'')]", "$[?length(match(@,''))>0]", "$[?size(@)>0]"});
}

TEST_F(JsonPaths, FunctionsUseIRegexp) {
  store(R"(["ab","aab","\r","-","7","Ω"])");
  selects(match("a|ab"), R"("ab")");
  selects(match("(a){02,}b?"), R"("aab")");
  selects(match("."), R"("-" "7" "Ω")");
  selects(match(R"([\r5-8-])"), R"("\r" "-" "7")");
  selects(match(R"([^-\p{N}\p{Cc}])"), R"("Ω")");
  selects("$[?search(@,$[0])]", R"("ab" "aab")");
  for (const char* pattern :
       {"\\d", "(?i)AB", "a+?b", "[[:digit:]]", "\\p{Greek}", "\\pL", "ab|[^]", "(ab", "a{2,1}b", "ab|{"}) {
    selects(match(pattern), "");
  }
}

TEST_F(JsonPaths, CategoriesIncludeUnassignedCharacters) {
  store("[\"a\",\"\\t\",\"\uFDD0\"]");
  selects(match("\\p{Cn}"), "\"\uFDD0\"");
  selects(match("\\P{Cn}"), R"("a" "\t")");
  selects(match("[^\\p{C}]"), R"("a")");
  selects(match("\\P{C}"), R"("a")");
}

TEST_F(JsonPaths, TheTildeOperatorSearchesWithPerlSyntax) {
  store(R"(["Room 12","room",12])");
  selects(R"($[?@=~'\\d+$'&&!search(@,'\\d+$')])", R"("Room 12")");
  selects("$[?@ =~ '(?i)^ROO']", R"("Room 12" "room")");
  selects("$[?@=~'('||@=~12]", "");
}

TEST_F(JsonPaths, TheTildeOperatorKnowsUnicode) {
  store("[\"Zoë\",\"Юг\",\"٣\",\"\u2003\"]");
  for (const char* word : {R"(^\w+$)", R"((?u)^[\w-]{1,70}$)", R"(^[^\W_]+$)", R"(\S)", R"([]\S])"}) {
    selects(tilde(word), R"("Zoë" "Юг" "٣")");
  }
  for (const char* space : {R"(\W)", R"(\s)", R"([^\S])"}) selects(tilde(space), "\"\u2003\"");
  for (const char* digit : {R"(\d)", R"([^\D[:alpha:]])"}) selects(tilde(digit), R"("٣")");
  for (const char* name :
       {R"([\u0400-\u04ff])", R"(\u{42e}\U00000433)", "(?<n>Ю)(?P<m>г)", "(?ui:юГ)", R"(\x{42e}\p{Ll})"}) {
    selects(tilde(name), R"("Юг")");
  }
  selects(tilde(R"(\\w)"), "");
}

TEST_F(JsonPaths, WordBoundariesAreExactOrRefused) {
  store(R"(["Zoë","«Zo»","на юг"])");
  selects(tilde(R"(\bZo\b)"), R"("«Zo»")");
  selects(tilde(R"((?i)\b(ë|ЮГ))"), R"("на юг")");
  fails(tilde(R"(Z.\b)"), "not ASCII");
  store(R"(["Zoe","Zo!"])");
  selects(tilde(R"(Z.\b)"), R"("Zo!")");
}

TEST_F(JsonPaths, UnsupportedPatternsAreRefusedForEveryDocument) {
  for (const char* pattern : {"(?x)a b", "(?-u)a", "[a-z&&b]", "[a--b]", "[a[bc]]", R"(\<a)", R"(\b{end})", "a{1, 2}",
                              R"(\p{Emoji})", R"(\pC)", "(?<=a)b>"}) {
    fails(tilde(pattern), "unsupported syntax");
  }
}

TEST_F(JsonPaths, RepetitionsCountHoweverTheyAreSpelled) {
  for (const char* pattern :
       {"(abc){50}", "((abc){5}){0,10}", "(?i:abc)(?s){50,}", "(ab[])]){50}", "(ab[[:alpha:](]){50}"}) {
    EXPECT_GE(measure_regex(pattern).value().states, 150u) << pattern;
  }
  EXPECT_EQ(measure_regex(R"(\x{50}[{50}]\p{Lu})")->states, 3u);
}

TEST_F(JsonPaths, SizeAndNestingAreLimited) {
  store(R"(["a"])");
  selects("$[?" + times(kMaxPathNesting - 1, "(") + "@" + times(kMaxPathNesting - 1, ")") + "]", R"("a")");
  selects("$[?@" + times(50'000, "&&@") + "]", R"("a")");
  for (const char* opening : {"(", "@[?", "length("}) fails("$[?" + times(20'000, opening), "nested too deeply");
  fails("$[?@" + times(257, "||@=~'a'") + "]", "too many regular expressions");
  fails("$." + times(kMaxPathBytes, "k"), "is longer than");
  for (const std::string& pattern :
       {times(9000, "a"), times(300, "\\p{L}"), times(1, "a{1001}"), times(9, "a{0,999}")}) {
    fails(match(pattern), "is too large");
  }
}

TEST_F(JsonPaths, ExplosivePathsAreRefused) {
  store(times(kMaxDepth, "[") + times(kMaxDepth, "]"));
  EXPECT_EQ(count("$..*"), kMaxDepth - 1);
  fails("$..*..*..*..*", "too many values");
  fails("$" + times(60, "[0,0]"), "too many values");
  fails("$" + times(60, "[*,:]") + ".k", "too much work");
  fails("$" + times(20, "..[?@") + ".k" + times(20, "]"), "too much work");
  fails("$[?@" + times(60, "[0,0]") + "==1]", "too many values");
}

TEST_F(JsonPaths, ComparisonsAndRegularExpressionsCountAsWork) {
  store("[\"" + times(100'000, "a") + "\"" + times(5000, ",0") + "]");
  for (const char* path : {"$[?$!=$]", "$[?$!=$&&@=~@]", "$[?$[0]<$[0]]", "$[?length($[0])<0]", "$[?$[0]=~'b']"}) {
    fails(path, "too much work");
  }
  std::string patterns = "[0";
  for (int i = 0; i < 1000; ++i) patterns += ",\"a{999}" + std::to_string(i) + "\"";
  store(patterns + "]");
  fails("$[?match('',@)]", "too much work");
}

TEST_F(JsonPaths, OnePassIsNeverRefused) {
  store("[" + times(10'000, "0,") + "1]");
  selects("$[?" + times(300, "@>1||") + "@==1]", "1");

  store("[" + times(300, '"' + times(1000, "a") + "\",") + R"("^.{0,280}$"])");
  std::string many = "$[?";
  for (int i = 0; i < 100; ++i) many += fmt::format("@=~'^b{}'||", i);
  for (const std::string& path : {tilde("^.{0,280}$"), match(".{0,280}"), times(1, "$[?@=~$[-1]]"), many + "@=~'8']"}) {
    selects(path, R"("^.{0,280}$")");
  }
}

TEST_F(JsonPaths, LimitsGrowWithTheDocument) {
  constexpr size_t kRows = 300'000;
  store("[" + times(kRows, R"({"k":"v"},)") + "0]");
  EXPECT_EQ(count("$..*"), 2 * kRows + 1);
  // This is affordable only if the inner query is evaluated once, and the pattern is compiled once.
  EXPECT_EQ(count("$..[?count($..k)>0&&match(@.k,'[u-w]')]"), kRows);
}

}  // namespace
}  // namespace holdfast::node::json
