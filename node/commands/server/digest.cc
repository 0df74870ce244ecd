#include "node/commands/server/digest.h"

#include "common/base/append_format.h"
#include "node/formats/values/value_codec.h"
#include "node/scripting/library/digest.h"

namespace holdfast::node {
namespace {

using scripting::sha1;

void exclusive_or(Digest& into, const Digest& other) {
  for (size_t i = 0; i < into.size(); ++i) into[i] ^= other[i];
}

std::string_view as_text(const Digest& digest) { return {reinterpret_cast<const char*>(digest.data()), digest.size()}; }

// Mixes in a part whose place does not matter.
void add(Digest& digest, std::string_view bytes) { exclusive_or(digest, sha1(bytes)); }

// Mixes in a part whose place matters: hashes the result again.
void mix(Digest& digest, std::string_view bytes) {
  add(digest, bytes);
  digest = sha1(as_text(digest));
}

void mix_number(Digest& digest, uint32_t number) {
  const char big_endian[4] = {static_cast<char>(number >> 24), static_cast<char>(number >> 16),
                              static_cast<char>(number >> 8), static_cast<char>(number)};
  mix(digest, {big_endian, 4});
}

class DigestMixer final : public DigestInput {
 public:
  explicit DigestMixer(Digest& digest) : digest_(digest) {}

  void ordered(std::string_view part) override { mix(digest_, part); }
  void unordered(std::string_view part) override { add(digest_, part); }
  void unordered_pair(std::string_view name, std::string_view value, bool expires) override {
    Digest element{};
    mix(element, name);
    mix(element, value);
    if (expires) add(element, "!!hexpire!!");
    add(digest_, as_text(element));
  }

 private:
  Digest& digest_;
};

void mix_value(Digest& digest, const Entry& entry) {
  const ValueCodec& codec = codec_of(entry.type());
  mix_number(digest, codec.digest_type);
  DigestMixer mixer(digest);
  codec.digest(mixer, entry.value());
  if (entry.has_expiry()) add(digest, "!!expire!!");
}

}  // namespace

Digest data_set_digest(const Keyspace& keys) {
  Digest whole{};
  for (int db = 0; db < keys.database_count(); ++db) {
    if (keys.key_count(db) == 0) continue;
    mix_number(whole, static_cast<uint32_t>(db));
    keys.for_each_key(db, [&](const Entry& entry) {
      Digest one{};
      mix(one, entry.key());
      mix_value(one, entry);
      add(whole, as_text(one));
    });
  }
  return whole;
}

Digest value_digest(const Entry* entry) {
  Digest digest{};
  if (entry != nullptr) mix_value(digest, *entry);
  return digest;
}

std::string to_hex(const Digest& digest) {
  std::string text;
  for (const uint8_t byte : digest) append_format(text, "{:02x}", byte);
  return text;
}

}  // namespace holdfast::node
