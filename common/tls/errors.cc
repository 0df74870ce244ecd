#include "common/tls/errors.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509_vfy.h>

#include <algorithm>
#include <cstring>

namespace holdfast::tls {

namespace {

// Where OpenSSL's own words do not say what is to be done.
const char* explained(unsigned long code) {
  if (ERR_GET_LIB(code) != ERR_LIB_SSL) return nullptr;
  switch (ERR_GET_REASON(code)) {
    case SSL_R_UNSUPPORTED_PROTOCOL:
    case SSL_R_VERSION_TOO_LOW:
    case SSL_R_VERSION_TOO_HIGH:
    case SSL_R_NO_PROTOCOLS_AVAILABLE:
    case SSL_R_WRONG_SSL_VERSION:
      return "the two sides have no TLS version in common (tls-protocols)";
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return "the peer rejected our TLS versions (tls-protocols)";
    case SSL_R_NO_SHARED_CIPHER:
    case SSL_R_NO_SUITABLE_SIGNATURE_ALGORITHM:
      return "the two sides have no cipher in common (tls-ciphers, tls-ciphersuites)";
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
      return "the peer rejected the handshake: there is no cipher in common, or it requires a certificate";
    case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
      return "the peer presented no certificate (tls-auth-clients)";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
      return "the peer requires a client certificate";
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "the peer does not trust the CA that signed our certificate";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return "the peer reports that our certificate has expired";
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return "the peer reports that our certificate is not valid for this purpose (extended key usage)";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
    case SSL_R_SSLV3_ALERT_CERTIFICATE_UNKNOWN:
      return "the peer rejected our certificate: it may name another host, or not be valid yet";
    case SSL_R_HTTP_REQUEST:
    case SSL_R_WRONG_VERSION_NUMBER:
    case SSL_R_PACKET_LENGTH_TOO_LONG:
    case SSL_R_UNEXPECTED_MESSAGE:
    case SSL_R_BAD_RECORD_TYPE:
      return "the peer does not speak TLS";
    case SSL_R_EE_KEY_TOO_SMALL:
    case SSL_R_CA_KEY_TOO_SMALL:
    case SSL_R_CA_MD_TOO_WEAK:
      return "its key or signature is too weak for this system's OpenSSL";
    default:
      return nullptr;
  }
}

// Where OpenSSL's words for a refused certificate do not say what is to be done.
std::string explained_refusal(long code) {
  const char* reason = X509_verify_cert_error_string(code);
  switch (code) {
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
      return fmt::format("tls-ca-cert-file does not contain the CA that signed it ({})", reason);
    case X509_V_ERR_INVALID_PURPOSE:
      return fmt::format("its extended key usage does not allow this role ({})", reason);
    default:
      return reason;
  }
}

std::string in_words(unsigned long code) {
  if (ERR_SYSTEM_ERROR(code)) return std::strerror(ERR_GET_REASON(code));
  if (const char* text = explained(code)) return text;
  const char* reason = ERR_reason_error_string(code);
  return reason != nullptr ? reason : fmt::format("OpenSSL error {:x}", code);
}

}  // namespace

void add(Problems& problems, std::string option, std::string text) {
  Problem problem{std::move(option), std::move(text)};
  if (std::ranges::find(problems, problem) == problems.end()) problems.push_back(std::move(problem));
}

std::string take_errors() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  return code == 0 ? "" : in_words(code);
}

std::string take_problem(const SSL* ssl) {
  const unsigned long code = ERR_peek_error();
  const long verified = SSL_get_verify_result(ssl);
  if (ERR_GET_LIB(code) == ERR_LIB_SSL && ERR_GET_REASON(code) == SSL_R_CERTIFICATE_VERIFY_FAILED &&
      verified != X509_V_OK) {
    ERR_clear_error();
    return fmt::format("its certificate was rejected: {}", explained_refusal(verified));
  }
  std::string text = take_errors();
  return text.empty() ? "the connection is broken" : text;
}

}  // namespace holdfast::tls
