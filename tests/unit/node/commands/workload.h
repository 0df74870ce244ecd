// Random writes to a few keys of each type, for the tests that compare datasets.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/base/random.h"

namespace holdfast::node::testing {

class Workload {
 public:
  // This needs more memory than the fixture's process has.
  static constexpr std::string_view kFindsNoMemory = "BF.RESERVE huge 0.001 900000000";

  explicit Workload(RandomSource& random) : random_(random), strings_(random.below(2) == 0 ? 6 : 3000) {}
  uint64_t strings() const { return strings_; }

  std::string command() {
    static constexpr const char* kForms[] = {"SET %s %v",
                                             "SET %s %v EX 100",
                                             "SET %s %n",
                                             "APPEND %s %v",
                                             "SETRANGE %s %n %v",
                                             "INCR %s",
                                             "GETDEL %s",
                                             "DEL %a %a",
                                             "UNLINK %a",
                                             "EXPIRE %a 500",
                                             "PEXPIRE %a 30",
                                             "PERSIST %a",
                                             "RENAME %a %a",
                                             "COPY %a %a REPLACE",
                                             "MOVE %a 1",
                                             "SELECT %d",
                                             "SELECT 0",
                                             "LPUSH %l %v %v",
                                             "RPUSH %l %v %n",
                                             "LPOP %l 3",
                                             "LSET %l 0 %v",
                                             "LINSERT %l BEFORE %v %v",
                                             "LTRIM %l 1 -2",
                                             "RPOPLPUSH %l %l",
                                             "LREM %l 0 %v",
                                             "SADD %e %v %n",
                                             "SADD %e %n %n %n",
                                             "SREM %e %n %v",
                                             "SPOP %e 2",
                                             "SMOVE %e %e %n",
                                             "SUNIONSTORE %e %e %e",
                                             "SINTERSTORE %e %e %e",
                                             "HSET %h %n %v %n %n",
                                             "HSET %h %v %v",
                                             "HSET %h name %n town %v",
                                             "SET %s %k",
                                             "HDEL %h %n %n",
                                             "HINCRBY %h %n 3",
                                             "HPEXPIRE %h 100000 FIELDS 1 %n",
                                             "HPEXPIRE %h 20 FIELDS 1 %n",
                                             "HPERSIST %h FIELDS 1 %n",
                                             "HGETDEL %h FIELDS 1 %n",
                                             "ZADD %z %n %n %n %v",
                                             "ZINCRBY %z 1.5 %n",
                                             "ZREM %z %n %v",
                                             "ZPOPMIN %z 2",
                                             "ZREMRANGEBYRANK %z 0 2",
                                             "ZUNIONSTORE %z 2 %z %z",
                                             "ZRANGESTORE %z %z 0 5",
                                             "XADD %x * %n %v",
                                             "XADD %x MAXLEN 40 * f %v",
                                             "XTRIM %x MAXLEN 20",
                                             "XGROUP CREATE %x g 0",
                                             "XREADGROUP GROUP g c COUNT 3 STREAMS %x >",
                                             "XDEL %x 0-1",
                                             "SETBIT %s %n 1",
                                             "PFADD %s %v",
                                             "GEOADD %z 1.5 2.5 %v",
                                             "SORT %l ALPHA STORE %l",
                                             "GETSET %s %v"};
    return fill(kForms[random_.below(std::size(kForms))]);
  }
  // Rare ones, and values that are large from the start.
  std::string upheaval() {
    switch (random_.below(10)) {
      case 0:
        return "FLUSHALL";
      case 1:
        return "FLUSHDB ASYNC";
      case 2:
      case 3:
        return "SWAPDB 0 1";
      case 4:
        return fill("SET %s ") +
               std::string(70'000 + random_.below(200'000), static_cast<char>('a' + random_.below(26)));
      case 5:
        return many("HSET " + key('h'), 2);
      case 6:
        return many("ZADD " + key('z'), 2);
      case 7:
        return many("SADD " + key('e'), 1);
      case 8:
        return many("RPUSH " + key('l'), 1);
      default:
        return fill("APPEND %s ") + std::string(50'000 + random_.below(50'000), 'y');
    }
  }

  // Puts words for `%` and a letter.
  std::string fill(std::string_view form) {
    std::string out;
    for (size_t i = 0; i < form.size(); ++i) {
      if (form[i] != '%') {
        out += form[i];
        continue;
      }
      const char kind = form[++i];
      if (kind == 'n') {
        out += std::to_string(random_.below(2000));
      } else if (kind == 'v') {
        out += "v" + std::string(random_.below(80), static_cast<char>('a' + random_.below(3))) +
               std::to_string(random_.below(300));
      } else if (kind == 'k') {
        out += std::string(1000 + random_.below(30), 'k');
      } else if (kind == 'd') {
        out += std::to_string(random_.below(3));
      } else {
        out += key(kind == 'a' ? "slehzx"[random_.below(6)] : kind);
      }
    }
    return out;
  }

 private:
  // Strings are many, so that their table has several segments; most values with elements meet often.
  std::string key(char kind) { return kind + std::to_string(random_.below(kind == 's' ? strings_ : 6)); }
  std::string many(std::string command, int words) {
    const uint64_t count = 300 + random_.below(3000);
    for (uint64_t i = 0; i < count * words; ++i) command += " " + std::to_string(random_.below(5000));
    return command;
  }
  RandomSource& random_;
  const uint64_t strings_;
};

}  // namespace holdfast::node::testing
