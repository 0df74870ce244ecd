#include "common/archive/checksum.h"

#define XXH_NO_INLINE_HINTS 1  // With -Og, GCC fails to inline the functions that xxHash would force it to.
#define XXH_INLINE_ALL
#include <xxhash.h>

namespace holdfast::archive {

struct Checksum::State {
  XXH3_state_t hash;
};

Checksum::Checksum() : state_(std::make_unique<State>()) { XXH3_64bits_reset(&state_->hash); }
Checksum::~Checksum() = default;

void Checksum::add(std::string_view bytes) { XXH3_64bits_update(&state_->hash, bytes.data(), bytes.size()); }
uint64_t Checksum::value() const { return XXH3_64bits_digest(&state_->hash); }

}  // namespace holdfast::archive
