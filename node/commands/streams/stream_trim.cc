#include "node/commands/streams/stream_trim.h"

#include "node/commands/streams/stream_arguments.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {

namespace {

using Trimming = StreamAddOptions::Trimming;

class OptionsReader {
 public:
  OptionsReader(Call& call, StreamOptionsOf command, StreamAddOptions& options)
      : call_(call), command_(command), options_(options) {}

  // Returns false after replying an error.
  bool read() {
    for (size_t i = 2; i < call_.argc(); ++i) {
      const std::string_view word = call_.args[i];
      const size_t left = call_.argc() - i - 1;
      const bool adds = command_ == StreamOptionsOf::xadd;
      if (adds && word == "*") {
        options_.id_argument = i;
        break;
      }
      if (iequals(word, "MAXLEN") && left > 0) {
        if (!read_threshold(Trimming::length, i)) return false;
      } else if (iequals(word, "MINID") && left > 0) {
        if (!read_threshold(Trimming::id, i)) return false;
      } else if (iequals(word, "LIMIT") && left > 0) {
        limit_ = read_integer(call_, call_.args[++i]);
        if (!limit_) return false;
        if (*limit_ < 0) return refuse("ERR The LIMIT argument must be >= 0.");
      } else if (adds && iequals(word, "NOMKSTREAM")) {
        options_.no_create = true;
      } else if (adds && ((iequals(word, "IDMP") && left >= 2) || (iequals(word, "IDMPAUTO") && left >= 1))) {
        if (!read_producer(i)) return false;
      } else if (const auto references = references_named(word); references && options_.references_argument == 0) {
        options_.references = *references;
        options_.references_argument = i;
      } else if (adds) {
        options_.id = parse_stream_id(word, 0);
        if (!options_.id) return refuse(kInvalidStreamId);
        options_.id_argument = i;
        break;
      } else {
        return refuse(kSyntaxError);
      }
    }
    return judged();
  }

 private:
  bool refuse(std::string_view error) {
    call_.reply.error(error);
    return false;
  }

  // Reads from IDMP or IDMPAUTO, argument `i`, to the last word that belongs to it.
  bool read_producer(size_t& i) {
    if (options_.producer_argument != 0) return refuse("ERR syntax error, IDMP/IDMPAUTO specified multiple times");
    const bool named = iequals(call_.args[i], "IDMP");
    options_.producer_argument = i;
    options_.producer_words = named ? 3 : 2;
    if (call_.args[i + 1].empty()) {
      return refuse(fmt::format("ERR syntax error, {} requires a non-empty producer ID", named ? "IDMP" : "IDMPAUTO"));
    }
    if (named && call_.args[i + 2].empty()) {
      return refuse("ERR syntax error, IDMP requires a non-empty idempotent ID");
    }
    i += options_.producer_words - 1;
    return true;
  }

  // Reads from MAXLEN or MINID, argument `i`, to the threshold.
  bool read_threshold(Trimming kind, size_t& i) {
    if (options_.trimming != Trimming::none) {
      return refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
    }
    const std::string_view next = call_.args[i + 1];
    if (call_.argc() - i - 1 >= 2 && (next == "~" || next == "=")) {
      options_.approximate = next == "~";
      ++i;
    }
    const std::string_view text = call_.args[++i];
    if (kind == Trimming::length) {
      const auto length = read_integer(call_, text);
      if (!length) return false;
      if (*length < 0) return refuse("ERR The MAXLEN argument must be >= 0.");
      options_.trim.keep = static_cast<uint64_t>(*length);
    } else {
      const auto id = read_stream_id(call_, text);
      if (!id) return false;
      options_.trim.min_id = *id;
    }
    options_.trimming = kind;
    options_.threshold = i;
    return true;
  }

  bool judged() {
    if (limit_ && *limit_ > 0 && options_.trimming == Trimming::none) {
      return refuse("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (command_ == StreamOptionsOf::xtrim && options_.trimming == Trimming::none) {
      return refuse("ERR syntax error, XTRIM must be called with specifying a trimming strategy");
    }
    if (options_.producer_argument != 0 && options_.id && call_.origin == Origin::client) {
      return refuse("ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs");
    }
    options_.trim.whole_blocks = options_.approximate;
    // A primary and the log give an exact threshold, so LIMIT does not apply.
    if (call_.origin != Origin::client) return true;
    if (limit_) {
      if (!options_.approximate) return refuse("ERR syntax error, LIMIT cannot be used without the special ~ option");
      options_.trim.most = static_cast<uint64_t>(*limit_);
    } else if (options_.approximate) {
      constexpr uint64_t kBlocks = 100, kUnlimitedBlocks = 10000, kMax = 1000000;
      const uint64_t entries = call_.node.config().encodings.stream_node_entries;
      options_.trim.most = entries == 0 ? kUnlimitedBlocks : std::min(kMax, kBlocks * std::min(entries, kMax));
    }
    return true;
  }

  Call& call_;
  StreamOptionsOf command_;
  StreamAddOptions& options_;
  std::optional<int64_t> limit_;
};

}  // namespace

std::optional<StreamAddOptions> read_stream_options(Call& call, StreamOptionsOf command) {
  std::optional<StreamAddOptions> options(std::in_place);
  if (!OptionsReader(call, command, *options).read()) options.reset();
  return options;
}

void make_trim_exact(const StreamAddOptions& options, const StreamObject& stream, std::vector<std::string>& words) {
  if (options.approximate && options.trimming == Trimming::length) {
    words[options.threshold - 1] = "=";
    words[options.threshold] = std::to_string(stream.size());
  } else if (options.approximate && options.references != References::keep) {
    words[options.threshold - 1] = "=";
    words[options.threshold] = std::string_view((stream.size() > 0 ? stream.first_id() : kLastStreamId).text());
  } else if (options.approximate) {
    // A replica's blocks hold the same deleted entries.
    const auto head = stream.nodes().first();
    words[options.threshold - 1] = "=";
    words[options.threshold] = std::string_view((head ? (*head)->first().id : kLastStreamId).text());
  }
  const auto erase = [&](size_t first, size_t count) {
    const auto begin = words.begin() + static_cast<ptrdiff_t>(first);
    words.erase(begin, begin + static_cast<ptrdiff_t>(count));
  };
  const size_t references = options.references_argument == 0 ? 0 : 1;
  if (options.references_argument > options.producer_argument) erase(options.references_argument, references);
  if (options.producer_argument != 0) erase(options.producer_argument, options.producer_words);
  if (options.references_argument < options.producer_argument) erase(options.references_argument, references);
}

}  // namespace holdfast::node
