#include "common/tls/certificate_names.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "common/base/text.h"

namespace holdfast::tls {

namespace {

// The proxy passes the user names on in one argument, which may have 16 KB before a login.
constexpr size_t kMaxUserNames = 16, kMaxUserNameBytes = 1000;
constexpr size_t kMaxShownNames = 16, kMaxShownBytes = 255;

std::string bytes_of_asn1(const ASN1_STRING* text) {
  return {reinterpret_cast<const char*>(ASN1_STRING_get0_data(text)), static_cast<size_t>(ASN1_STRING_length(text))};
}

// `type` is GEN_DNS, GEN_URI or GEN_IPADD.
std::vector<std::string> alternative_names(const X509* certificate, int type) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> all(
      static_cast<GENERAL_NAMES*>(X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      &GENERAL_NAMES_free);
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all.get()); ++i) {
    int found = 0;
    const void* value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(all.get(), i), &found);
    if (found == type) names.push_back(bytes_of_asn1(static_cast<const ASN1_STRING*>(value)));
  }
  return names;
}

// Returns the first one, or "".
std::string common_name(const X509* certificate) {
  const X509_NAME* subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
  unsigned char* text = nullptr;
  const int size = at < 0 ? -1 : ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
  if (size < 0) return "";
  std::string name(reinterpret_cast<const char*>(text), static_cast<size_t>(size));
  OPENSSL_free(text);
  return name;
}

// As in the check itself, the common name counts only without DNS names.
std::vector<std::string> hosts_named_by(const X509* certificate) {
  std::vector<std::string> hosts = alternative_names(certificate, GEN_DNS);
  if (std::string name = common_name(certificate); hosts.empty() && !name.empty()) hosts.push_back(std::move(name));
  for (const std::string& address : alternative_names(certificate, GEN_IPADD)) {
    std::array<char, INET6_ADDRSTRLEN> text{};
    if (address.size() != sizeof(in_addr) && address.size() != sizeof(in6_addr)) continue;
    const int family = address.size() == sizeof(in_addr) ? AF_INET : AF_INET6;
    if (::inet_ntop(family, address.data(), text.data(), text.size()) != nullptr) hosts.emplace_back(text.data());
  }
  return hosts;
}

std::string quoted_names(std::span<const std::string> names, std::string_view separator) {
  std::vector<std::string> shown;
  for (const std::string& name : names.first(std::min(names.size(), kMaxShownNames))) {
    shown.push_back(in_quotes(name.substr(0, kMaxShownBytes)));
  }
  if (names.size() > shown.size()) shown.push_back(fmt::format("{} more", names.size() - shown.size()));
  return shown.empty() ? "no host" : fmt::format("{}", fmt::join(shown, separator));
}

bool matches_host(X509* certificate, std::string_view host, unsigned wildcard_flags) {
  constexpr int kNoAddress = -2;
  std::string name(host.substr(0, host.find('%')));  // without the zone of a link-local address
  if (name.ends_with('.')) name.pop_back();
  if (name.empty()) return false;
  int result = X509_check_ip_asc(certificate, name.c_str(), 0);
  if (result == kNoAddress) {
    result = X509_check_host(certificate, name.data(), name.size(), wildcard_flags, nullptr);
  }
  ERR_clear_error();
  return result == 1;
}

class VerifiedCertificate final : public net::PeerCertificate {
 public:
  VerifiedCertificate(X509* owned, config::TlsUserField user_field)
      : certificate_(owned, &X509_free), user_field_(user_field) {}

  std::vector<std::string> user_names() const override {
    std::vector<std::string> names;
    if (user_field_ == config::TlsUserField::common_name) names.push_back(common_name(certificate_.get()));
    if (user_field_ == config::TlsUserField::uri) names = alternative_names(certificate_.get(), GEN_URI);
    ERR_clear_error();
    std::erase_if(names, [](const std::string& name) { return name.empty() || name.size() > kMaxUserNameBytes; });
    names.resize(std::min(names.size(), kMaxUserNames));
    return names;
  }

  bool is_for(std::string_view host) const override {
    // OpenSSL would take a leading dot for every name in that domain.
    return !host.starts_with('.') && matches_host(certificate_.get(), host, X509_CHECK_FLAG_NO_WILDCARDS);
  }

 private:
  const std::unique_ptr<X509, decltype(&X509_free)> certificate_;
  const config::TlsUserField user_field_;
};

}  // namespace

bool is_valid_for(X509* certificate, std::string_view host) {
  return matches_host(certificate, host, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
}

std::string name_mismatch(X509* certificate, std::span<const std::string> hosts) {
  if (std::ranges::any_of(hosts, [&](const std::string& host) { return is_valid_for(certificate, host); })) return "";
  return fmt::format("expected the name {}, but it is for {} (tls-verify-names, tls-peer-names)",
                     quoted_names(hosts, " or "), quoted_names(hosts_named_by(certificate), " and "));
}

std::shared_ptr<const net::PeerCertificate> verified_certificate(const SSL* ssl, config::TlsUserField user_field) {
  X509* const certificate = SSL_get_verify_result(ssl) == X509_V_OK ? SSL_get1_peer_certificate(ssl) : nullptr;
  return certificate == nullptr ? nullptr : std::make_shared<VerifiedCertificate>(certificate, user_field);
}

}  // namespace holdfast::tls
