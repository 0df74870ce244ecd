#include "common/tls/context.h"

#include <fmt/format.h>
#include <openssl/dh.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>
#include <memory>
#include <string_view>
#include <system_error>

#include "common/base/text.h"
#include "common/tls/identity.h"
#include "common/tls/pem_file.h"

namespace holdfast::tls {

namespace {

constexpr int kExpiresSoonDays = 14;
constexpr std::string_view kSessionName = "holdfast";

WallTime moment(const ASN1_TIME* time) {
  std::tm parts{};
  ASN1_TIME_to_tm(time, &parts);
  return from_unix_ms(int64_t{::timegm(&parts)} * 1000);
}

WallSpan validity_of(const SSL_CTX* context) {
  const X509* certificate = SSL_CTX_get0_certificate(context);
  return {moment(X509_get0_notBefore(certificate)), moment(X509_get0_notAfter(certificate))};
}

void check_dates(const SSL_CTX* context, const std::string& file, WallTime now, std::vector<std::string>& warnings) {
  const X509* certificate = SSL_CTX_get0_certificate(context);
  const std::unique_ptr<ASN1_TIME, decltype(&ASN1_TIME_free)> today(
      ASN1_TIME_set(nullptr, static_cast<time_t>(to_unix_ms(now) / 1000)), &ASN1_TIME_free);
  int days = 0, seconds = 0;
  if (ASN1_TIME_diff(&days, &seconds, X509_get0_notBefore(certificate), today.get()) != 1) return;
  if (days < 0 || seconds < 0) {
    warnings.push_back(fmt::format("The certificate {} is not valid yet: peers will reject it until it is", file));
    return;
  }
  if (ASN1_TIME_diff(&days, &seconds, today.get(), X509_get0_notAfter(certificate)) != 1) return;
  if (days < 0 || seconds < 0) {
    warnings.push_back(fmt::format("The certificate {} has expired: peers will reject it. Replace it.", file));
  } else if (days < kExpiresSoonDays) {
    warnings.push_back(fmt::format("The certificate {} expires in {} days", file, days));
  }
}

// Returns why OpenSSL will find no authority in this folder: it looks for files that are named for a hash, such as
// 5ed36f99.0, and says nothing if there are none. "" if there are.
std::string why_trusts_nobody(const std::string& folder) {
  std::error_code error;
  for (std::filesystem::directory_iterator file(folder, error), end; !error && file != end; file.increment(error)) {
    const std::string name = file->path().filename();
    if (name.find_first_not_of("0123456789abcdef") == 8 && name[8] == '.') return "";
  }
  return error ? fmt::format("{}: {}", folder, error.message())
               : folder + " contains no hash links (create them with openssl rehash)";
}

void use_protocols(SSL_CTX* context, const std::string& names, Problems& problems) {
  struct Version {
    std::string_view name;
    uint64_t without;
  };
  constexpr std::array<Version, 4> kVersions = {{{"TLSv1", SSL_OP_NO_TLSv1},
                                                 {"TLSv1.1", SSL_OP_NO_TLSv1_1},
                                                 {"TLSv1.2", SSL_OP_NO_TLSv1_2},
                                                 {"TLSv1.3", SSL_OP_NO_TLSv1_3}}};
  uint64_t without = SSL_OP_NO_SSLv3 | SSL_OP_NO_TLSv1 | SSL_OP_NO_TLSv1_1 | SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TLSv1_3;
  bool any = false;
  for (const std::string_view word : split(names, ' ')) {
    if (word.empty()) continue;
    const auto version = std::ranges::find_if(kVersions, [&](const Version& one) { return iequals(one.name, word); });
    if (version == kVersions.end()) {
      return add(problems, "tls-protocols",
                 fmt::format("'{}' is not a TLS version: use TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3", word));
    }
    without &= ~version->without;
    any = true;
  }
  if (!any) without &= ~(SSL_OP_NO_TLSv1_2 | SSL_OP_NO_TLSv1_3);
  SSL_CTX_set_options(context, without);
}

void use_ciphers(SSL_CTX* context, const config::TlsOptions& options, Problems& problems) {
  if (!options.ciphers.empty() && SSL_CTX_set_cipher_list(context, options.ciphers.c_str()) != 1) {
    (void)take_errors();
    add(problems, "tls-ciphers", fmt::format("'{}' contains no known cipher", options.ciphers));
  }
  if (!options.ciphersuites.empty() && SSL_CTX_set_ciphersuites(context, options.ciphersuites.c_str()) != 1) {
    (void)take_errors();
    add(problems, "tls-ciphersuites", fmt::format("'{}' contains an unknown cipher suite", options.ciphersuites));
  }
}

void use_authorities(SSL_CTX* context, const config::TlsOptions& options, Problems& problems) {
  if (!options.ca_cert_file.empty() && SSL_CTX_load_verify_file(context, options.ca_cert_file.c_str()) != 1) {
    add(problems, "tls-ca-cert-file",
        fmt::format("Failed to load the CA certificates {}: {}", options.ca_cert_file,
                    why_unreadable(options.ca_cert_file, "certificate")));
  }
  if (!options.ca_cert_dir.empty() && SSL_CTX_load_verify_dir(context, options.ca_cert_dir.c_str()) != 1) {
    add(problems, "tls-ca-cert-dir",
        fmt::format("Failed to use the CA directory {}: {}", options.ca_cert_dir, take_errors()));
  }
}

void use_dh_params(SSL_CTX* context, const std::string& file, Problems& problems) {
  if (file.empty()) {
    SSL_CTX_set_dh_auto(context, 1);
    return;
  }
  BIO* const text = BIO_new_file(file.c_str(), "r");
  EVP_PKEY* const params = text == nullptr ? nullptr : PEM_read_bio_Parameters(text, nullptr);
  BIO_free(text);
  if (params != nullptr && SSL_CTX_set0_tmp_dh_pkey(context, params) == 1) return;  // which owns them from now on
  EVP_PKEY_free(params);
  add(problems, "tls-dh-params-file",
      fmt::format("Failed to load the DH parameters {}: {}", file, why_unreadable(file, "dh parameters")));
}

void use_sessions(SSL_CTX* context, const config::TlsOptions& options) {
  if (!options.session_caching) {
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
    SSL_CTX_set_num_tickets(context, 0);
    return;
  }
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_SERVER);
  SSL_CTX_sess_set_cache_size(context, options.session_cache_size);
  SSL_CTX_set_timeout(context, static_cast<long>(options.session_cache_timeout.count()));
  SSL_CTX_set_session_id_context(context, reinterpret_cast<const unsigned char*>(kSessionName.data()),
                                 kSessionName.size());
  SSL_CTX_set_num_tickets(context, 1);
}

// What both directions have in common.
void set_up(SSL_CTX* context, const config::TlsOptions& options, Problems& problems) {
  SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION | SSL_OP_SINGLE_DH_USE);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_CTX_set_read_ahead(context, 1);
  use_protocols(context, options.protocols, problems);
  use_ciphers(context, options, problems);
  use_authorities(context, options, problems);
}

int client_verification(config::TlsAuthClients wanted) {
  switch (wanted) {
    case config::TlsAuthClients::no:
      return SSL_VERIFY_NONE;
    case config::TlsAuthClients::optional:
      return SSL_VERIFY_PEER;
    case config::TlsAuthClients::yes:
      break;
  }
  return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

void check_complete(const config::TlsOptions& options, Problems& problems) {
  if (options.cert_file.empty()) add(problems, "tls-cert-file", "TLS needs a certificate: tls-cert-file is not set");
  if (options.key_file.empty())
    add(problems, "tls-key-file", "TLS needs the certificate's key: tls-key-file is not set");
  const bool verifies = options.replication || options.cluster || options.auth_clients != config::TlsAuthClients::no;
  if (verifies && options.ca_cert_file.empty() && options.ca_cert_dir.empty()) {
    add(problems, "tls-ca-cert-file",
        "TLS needs a CA to verify peers: set tls-ca-cert-file or tls-ca-cert-dir (or tls-auth-clients"
        " no, if TLS is only used for clients)");
  }
}

// What redis-server takes too, and passes over in silence.
std::vector<std::string> find_without_effect(const config::TlsOptions& options) {
  std::vector<std::string> found;
  if (options.client_cert_file.empty() != options.client_key_file.empty()) {
    const bool has_key = options.client_cert_file.empty();
    found.push_back(fmt::format("{} has no effect without {}: outgoing connections use tls-cert-file",
                                has_key ? "tls-client-key-file" : "tls-client-cert-file",
                                has_key ? "tls-client-cert-file" : "tls-client-key-file"));
  }
  if (options.auth_clients == config::TlsAuthClients::no &&
      (options.user_field != config::TlsUserField::off || !options.proxy_names.empty())) {
    found.emplace_back(
        "No client can log in by certificate, because tls-auth-clients is no. Set it to yes or optional");
  }
  if (!options.verify_names && !options.peer_names.empty()) {
    found.emplace_back("tls-peer-names has no effect without tls-verify-names yes: any name is accepted");
  }
  for (const std::string_view folder : split(options.ca_cert_dir, ':')) {  // OpenSSL takes several
    const std::string reason = folder.empty() ? "" : why_trusts_nobody(std::string(folder));
    if (!reason.empty()) found.push_back("tls-ca-cert-dir provides no CA certificates: " + reason);
  }
  return found;
}

// Many public authorities sign for servers only. Conf files are alike, so the peers want certificates if we do.
void check_purpose(const Context& context, const config::TlsOptions& options, std::vector<std::string>& findings) {
  const bool shown = (options.replication || options.cluster) && options.auth_clients != config::TlsAuthClients::no;
  X509* const certificate = SSL_CTX_get0_certificate(context.for_servers());
  if (!shown || X509_check_purpose(certificate, X509_PURPOSE_SSL_CLIENT, 0) == 1) return;
  findings.push_back(
      "The certificate for outgoing connections is not valid for client authentication (extended "
      "key usage), so servers that require one will reject it. Set tls-client-cert-file, or set "
      "tls-auth-clients no on those servers");
}

}  // namespace

Context::~Context() {
  SSL_CTX_free(accepting_);
  SSL_CTX_free(connecting_);
}

std::expected<std::shared_ptr<const Context>, Problem> Context::load(const config::TlsOptions& options) {
  std::shared_ptr<Context> loaded(new Context);
  Problems problems = loaded->fill(options);
  if (!problems.empty()) return std::unexpected(std::move(problems.front()));
  return loaded;
}

Problems Context::problems(const config::TlsOptions& options) { return Context().fill(options); }

Problems Context::fill(const config::TlsOptions& options) {
  Problems problems;
  check_complete(options, problems);
  accepting_ = SSL_CTX_new(TLS_server_method());
  connecting_ = SSL_CTX_new(TLS_client_method());
  if (accepting_ == nullptr || connecting_ == nullptr) {
    add(problems, "tls-port", take_errors());
    return problems;
  }

  const IdentityFiles server{"tls-cert-file",   "tls-key-file",   "tls-key-file-pass",
                             options.cert_file, options.key_file, options.key_file_pass};
  const IdentityFiles client{"tls-client-cert-file",   "tls-client-key-file",   "tls-client-key-file-pass",
                             options.client_cert_file, options.client_key_file, options.client_key_file_pass};
  const bool own_client_identity = !options.client_cert_file.empty() && !options.client_key_file.empty();
  for (SSL_CTX* context : {accepting_, connecting_}) {
    const bool accepts = context == accepting_;
    use_identity(context, accepts || !own_client_identity ? server : client, problems);
    set_up(context, options, problems);
  }
  cert_file_ = options.cert_file;
  user_field_ = options.user_field;
  if (own_client_identity) client_cert_file_ = options.client_cert_file;
  findings_ = find_without_effect(options);
  if (problems.empty()) check_purpose(*this, options, findings_);

  SSL_CTX_set_verify(connecting_, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_verify(accepting_, client_verification(options.auth_clients), nullptr);
  if (options.prefer_server_ciphers) SSL_CTX_set_options(accepting_, SSL_OP_CIPHER_SERVER_PREFERENCE);
  use_dh_params(accepting_, options.dh_params_file, problems);
  use_sessions(accepting_, options);
  return problems;
}

WallSpan Context::validity() const {
  const WallSpan accepting = validity_of(accepting_);
  return client_cert_file_.empty() ? accepting
                                   : std::ranges::min(accepting, validity_of(connecting_), {}, &WallSpan::end);
}

std::vector<std::string> Context::warnings(WallTime now) const {
  std::vector<std::string> all = findings_;
  check_dates(accepting_, cert_file_, now, all);
  if (!client_cert_file_.empty()) check_dates(connecting_, client_cert_file_, now, all);
  return all;
}

}  // namespace holdfast::tls
