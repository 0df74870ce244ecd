// A folder with certificates that sign themselves, each its own authority, and their keys.
#pragma once

#include <gtest/gtest.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <utility>

#include "common/config/tls_options.h"

namespace holdfast::tls {

class Certificates {
 public:
  Certificates() : folder_(testing::TempDir() + "certificates-" + std::to_string(::getpid())) {
    std::filesystem::create_directories(folder_);
  }
  ~Certificates() { std::filesystem::remove_all(folder_); }

  std::string path(const std::string& file) const { return folder_ + "/" + file; }

  std::string text(const std::string& file) const {
    std::ifstream from(path(file));
    return {std::istreambuf_iterator<char>(from), {}};
  }
  void write(const std::string& file, const std::string& text) const { std::ofstream(path(file)) << text; }

  // Writes <name>.crt and <name>.key; valid for so many seconds from now, since an hour ago. `usage`: "" for any, or
  // "serverAuth" and the like. `names`: its alternative names, such as "DNS:a,IP:::1".
  void make(const std::string& name, long valid_s = 1'000'000, const char* usage = "", const char* names = "") const {
    EVP_PKEY* key = EVP_EC_gen("P-256");
    X509* certificate = X509_new();
    ASN1_INTEGER_set(X509_get_serialNumber(certificate), 1);
    X509_gmtime_adj(X509_getm_notBefore(certificate), -3600);
    X509_gmtime_adj(X509_getm_notAfter(certificate), valid_s);
    X509_set_pubkey(certificate, key);
    X509_NAME* subject = X509_get_subject_name(certificate);
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, reinterpret_cast<const unsigned char*>(name.c_str()), -1,
                               -1, 0);
    X509_set_issuer_name(certificate, subject);
    for (const auto& [id, value] : {std::pair(NID_ext_key_usage, usage), std::pair(NID_subject_alt_name, names)}) {
      if (*value == '\0') continue;
      X509_EXTENSION* extension = X509V3_EXT_conf_nid(nullptr, nullptr, id, value);
      X509_add_ext(certificate, extension, -1);
      X509_EXTENSION_free(extension);
    }
    X509_sign(certificate, key, EVP_sha256());
    std::FILE* file = std::fopen(path(name + ".crt").c_str(), "w");
    PEM_write_X509(file, certificate);
    std::fclose(file);
    file = std::fopen(path(name + ".key").c_str(), "w");
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    std::fclose(file);
    X509_free(certificate);
    EVP_PKEY_free(key);
  }

  // Writes <name>.key, of another kind than make() does, with this passphrase unless it is "".
  void make_key(const std::string& name, const std::string& passphrase = "") const {
    EVP_PKEY* key = EVP_PKEY_Q_keygen(nullptr, nullptr, "ED25519");
    std::FILE* file = std::fopen(path(name + ".key").c_str(), "w");
    PEM_write_PKCS8PrivateKey(file, key, passphrase.empty() ? nullptr : EVP_aes_128_cbc(), passphrase.data(),
                              static_cast<int>(passphrase.size()), nullptr, nullptr);
    std::fclose(file);
    EVP_PKEY_free(key);
  }

  // Options that show this certificate and trust that authority.
  config::TlsOptions options(const std::string& name, const std::string& authority) const {
    config::TlsOptions options;
    options.cert_file = path(name + ".crt");
    options.key_file = path(name + ".key");
    options.ca_cert_file = path(authority + ".crt");
    return options;
  }

 private:
  const std::string folder_;
};

}  // namespace holdfast::tls
