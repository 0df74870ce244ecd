// Password hashes as users store them: SHA-256 in lower-case hexadecimal digits. Pure; safe from any thread.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

namespace holdfast::access {

inline constexpr size_t kHashSize = 64;

std::string hash_of(std::string_view password);
bool is_hash(std::string_view text);
// Returns enough of a hash to tell the passwords of one user apart.
uint32_t tag_of(std::string_view hash);
inline constexpr uint32_t kCertificateTag = UINT32_MAX;  // takes its place after a login that needed no password
// Compares in a time that does not depend on where the texts differ, so that timing reveals nothing about the secret.
bool same_in_constant_time(std::string_view secret, std::string_view given);
// Returns whether the password has one of these hashes, in a time that does not reveal which.
bool matches_any(std::span<const std::string> hashes, std::string_view password);

}  // namespace holdfast::access
