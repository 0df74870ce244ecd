// One option: a row of the registry, bound to a member of an options struct.
//
// The row drives the conf parser, CONFIG GET/SET/REWRITE, --check-config, --print-config and the sample confs; the rest
// of the program reads the struct's member. Rows are used by the thread that owns the struct. A failed parse leaves the
// member as it was, and its Error is the reason in Redis's words.
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/config/tokenizer.h"

namespace holdfast::config {

enum Flags : uint32_t {
  kMutable = 0,
  kImmutable = 1,             // CONFIG SET refuses it
  kProtected = 2,             // CONFIG SET refuses it unless enable-protected-configs allows it to this client
  kSensitive = 4,             // the value must not reach the log, the error block or --print-config
  kHidden = 8,                // CONFIG GET shows it only under its exact name
  kMultiArgument = 16,        // takes any number of words; splits a single word at its spaces
  kNoCommand = 32,            // a directive of conf files only: unknown to CONFIG GET and SET
  kPreserve = 64,             // REWRITE leaves its lines alone
  kNoEffect = 128,            // accepted for compatibility, without effect here (--check-config says so)
  kOwn = 256,                 // Holdfast's own: Redis does not know it
  kRaw = 512,                 // takes any number of words, each as it is
  kQuietAliases = 4096,       // CONFIG GET shows the aliases only under their exact names (names of later versions)
  kNotWhileLoading = 2048,    // CONFIG SET refuses it while the data set is being loaded
  kNamesFile = 8192,          // CONFIG SET applies the same value again: the file that it names may have changed
  kShownIfSet = 16384,        // CONFIG GET shows it once it has a value
  kSafeguard = 32768,         // CONFIG SET refuses a value with a caveat, because its client would not see the warning
  kOmittedAtDefault = 65536,  // REWRITE removes its line once it is reset, so that earlier releases can read the file
  kGroupWide = 131072,        // with replicate-settings, a primary replicates CONFIG SET of it
  kDirectory = 1024,          // must name an existing folder when it is loaded
};
constexpr Flags operator|(Flags a, Flags b) {
  return static_cast<Flags>(static_cast<uint32_t>(a) | static_cast<uint32_t>(b));
}

// One occurrence of a directive in a conf file.
struct Occurrence {
  Words words;  // without the directive's name
  int line = 0;
};

class Option {
 public:
  Option(std::string name, Flags flags, std::string help);
  virtual ~Option() = default;
  Option(const Option&) = delete;
  Option& operator=(const Option&) = delete;

  Option& alias(std::string name) {
    aliases_.push_back(std::move(name));
    return *this;
  }
  // Adds an alias that a later version introduced. CONFIG GET then shows all aliases of the option under their exact
  // names only.
  Option& later_name(std::string name) {
    flags_ = flags_ | kQuietAliases;
    return alias(std::move(name));
  }
  // Marks values that are accepted but not honoured in full. The function returns what happens instead, or "".
  Option& caveat(std::function<std::string(const Words&)> of) {
    caveat_ = std::move(of);
    return *this;
  }
  std::string caveat_of(const Words& words) const { return caveat_ && !words.empty() ? caveat_(words) : ""; }
  const std::string& name() const { return name_; }
  const std::vector<std::string>& aliases() const { return aliases_; }
  const std::string& help() const { return help_; }
  bool has(Flags flag) const { return (flags_ & flag) != 0; }

  // Applies all occurrences of the directive, in order, to the default value. Skips those that fail and returns their
  // indexes and errors.
  using Failures = std::vector<std::pair<size_t, Error>>;
  virtual Failures load(std::span<const Occurrence> occurrences) = 0;
  // Changes the present value, as CONFIG SET does.
  virtual Result<> set(const std::string& value) = 0;
  virtual std::string get() const = 0;  // as CONFIG GET answers
  virtual bool is_default() const = 0;
  // Returns a function that restores the present value.
  virtual std::function<void()> saved() const = 0;

  // A conf line for the present value, without the directive's name. If `append` is false, it is written only where the
  // file has such a line already.
  struct Line {
    Words words;
    bool append = true;
  };
  virtual std::vector<Line> lines() const = 0;
  // Returns lines that set the present value whatever the lines before them say.
  virtual std::vector<Line> overruling_lines() const = 0;
  // Returns which of the option's lines this is ("client-output-buffer-limit replica"): a line replaces the one with
  // its key.
  virtual std::string key(const Words& words) const = 0;
  // Returns whether these occurrences, applied to the default, give the present value.
  virtual bool matches(std::span<const Occurrence> occurrences) const = 0;

 protected:
  Result<Words> checked(const Words& words) const;  // checks the count of words; splits a single one (kMultiArgument)

 private:
  std::string name_;
  std::vector<std::string> aliases_;
  Flags flags_;
  std::string help_;
  std::function<std::string(const Words&)> caveat_;
};

// Reads and writes a type of value. `parse` changes `value`, or leaves it as it was if it fails; `occurrence` is the
// number of occurrences before this one.
template <class T>
struct Codec {
  std::function<Result<>(T& value, const Words& words, size_t occurrence)> parse;
  std::function<std::string(const T&)> get;
  std::function<std::vector<Option::Line>(const T&)> lines;             // null: one line, the text of `get`
  std::function<std::string(const Words&)> key;                         // null: one key for all lines
  std::function<std::vector<Option::Line>(const T&)> overruling_lines;  // null: those of `lines`
};

template <class T>
class TypedOption final : public Option {
 public:
  TypedOption(std::string name, T& field, Codec<T> codec, Flags flags, std::string help)
      : Option(std::move(name), flags, std::move(help)), field_(field), default_(field), codec_(std::move(codec)) {}

  Failures load(std::span<const Occurrence> occurrences) override {
    Failures failures;
    field_ = loaded(occurrences, failures);
    return failures;
  }
  Result<> set(const std::string& value) override {
    T parsed = field_;
    auto words = checked({value});
    if (!words) return std::unexpected(words.error());
    if (auto done = codec_.parse(parsed, *words, 0); !done) return done;
    field_ = std::move(parsed);
    return {};
  }
  std::string get() const override { return codec_.get(field_); }
  bool is_default() const override { return field_ == default_; }
  std::function<void()> saved() const override {
    return [this, value = field_] { field_ = value; };
  }
  std::vector<Line> lines() const override {
    if (codec_.lines) return codec_.lines(field_);
    if (has(kMultiArgument)) {
      Words words = split_args(codec_.get(field_)).value_or(Words{});
      if (words.empty()) words.emplace_back();
      return {Line{std::move(words)}};
    }
    return {Line{{codec_.get(field_)}}};
  }
  std::vector<Line> overruling_lines() const override {
    auto all = codec_.overruling_lines ? codec_.overruling_lines(field_) : lines();
    for (Line& line : all) line.append = true;
    return all;
  }
  std::string key(const Words& words) const override { return codec_.key ? name() + ' ' + codec_.key(words) : name(); }
  bool matches(std::span<const Occurrence> occurrences) const override {
    Failures failures;
    return loaded(occurrences, failures) == field_ && failures.empty();
  }

 private:
  T loaded(std::span<const Occurrence> occurrences, Failures& failures) const {
    T value = default_;
    for (size_t i = 0; i < occurrences.size(); ++i) {
      auto words = checked(occurrences[i].words);
      auto done = words ? codec_.parse(value, *words, i) : Result<>(std::unexpected(words.error()));
      if (!done) failures.emplace_back(i, done.error());
    }
    return value;
  }

  T& field_;
  const T default_;
  const Codec<T> codec_;
};

}  // namespace holdfast::config
