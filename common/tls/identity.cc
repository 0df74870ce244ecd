#include "common/tls/identity.h"

#include <fmt/format.h>
#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cstring>
#include <memory>

#include "common/tls/pem_file.h"

namespace holdfast::tls {

namespace {

using Key = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

struct Passphrase {
  const std::string& text;
  bool asked = false;
};

// OpenSSL asks here for the key's passphrase. Without this it would ask at the terminal.
int give_passphrase(char* to, int room, int, void* data) {
  auto& passphrase = *static_cast<Passphrase*>(data);
  passphrase.asked = true;
  const size_t size = std::min(passphrase.text.size(), static_cast<size_t>(room));
  std::memcpy(to, passphrase.text.data(), size);
  return static_cast<int>(size);
}

std::expected<Key, Problem> read_key(const IdentityFiles& files) {
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new_file(files.key_file.c_str(), "r"), &BIO_free);
  Passphrase passphrase{files.passphrase};
  Key key(text ? PEM_read_bio_PrivateKey(text.get(), nullptr, give_passphrase, &passphrase) : nullptr, &EVP_PKEY_free);
  if (key) return key;
  std::string reason = why_unreadable(files.key_file, "private key");
  if (passphrase.asked && files.passphrase.empty()) {
    reason = fmt::format("it has a passphrase: set {}", files.pass_option);
  } else if (passphrase.asked) {
    reason = fmt::format("{} is wrong, or the key is damaged", files.pass_option);
  }
  return problem(files.key_option, fmt::format("Failed to load the key {}: {}", files.key_file, reason));
}

bool belong_together(const X509* certificate, const EVP_PKEY* key) {
  const bool fit = X509_check_private_key(certificate, key) == 1;
  ERR_clear_error();
  return fit;
}

// Returns whether the key belongs to one of the certificates that follow the first in its file.
bool belongs_to_later(SSL_CTX* context, const EVP_PKEY* key) {
  STACK_OF(X509)* later = nullptr;
  SSL_CTX_get0_chain_certs(context, &later);
  for (int i = 0; i < sk_X509_num(later); ++i) {
    if (belong_together(sk_X509_value(later, i), key)) return true;
  }
  return false;
}

}  // namespace

void use_identity(SSL_CTX* context, const IdentityFiles& files, Problems& problems) {
  const bool named = !files.cert_file.empty();
  const bool certified = named && SSL_CTX_use_certificate_chain_file(context, files.cert_file.c_str()) == 1;
  if (named && !certified) {
    add(problems, files.cert_option,
        fmt::format("Failed to load the certificate {}: {}", files.cert_file,
                    why_unreadable(files.cert_file, "certificate")));
  }
  if (files.key_file.empty()) return;
  const auto key = read_key(files);
  if (!key) return add(problems, key.error().option, key.error().text);
  if (!certified) return;
  if (!belong_together(SSL_CTX_get0_certificate(context), key->get())) {
    const char* hint =
        belongs_to_later(context, key->get()) ? ": the key's certificate must come first in the file" : "";
    return add(
        problems, files.key_option,
        fmt::format("The key {} does not belong to the certificate {}{}", files.key_file, files.cert_file, hint));
  }
  if (SSL_CTX_use_PrivateKey(context, key->get()) == 1) return;
  add(problems, files.key_option, fmt::format("Failed to use the key {}: {}", files.key_file, take_errors()));
}

}  // namespace holdfast::tls
