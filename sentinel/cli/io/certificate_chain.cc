#include "sentinel/cli/io/certificate_chain.h"

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>

#include "common/tls/context.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

Result<> check_member_certificate(const config::TlsOptions& files) {
  const auto context = tls::Context::load(files);
  if (!context) return fail("{}", printable(context.error().text));
  SSL_CTX* own = (*context)->for_servers();
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(own, &intermediates);
  for (const int purpose : {X509_PURPOSE_SSL_SERVER, X509_PURPOSE_SSL_CLIENT}) {
    const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                                X509_STORE_CTX_free);
    if (!check || X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(own), SSL_CTX_get0_certificate(own),
                                      intermediates) != 1) {
      return fail("Cannot check the certificate in {}.", printable(files.cert_file));
    }
    X509_STORE_CTX_set_purpose(check.get(), purpose);
    if (X509_verify_cert(check.get()) == 1) continue;
    return fail(
        "The members would reject {}: {}. It must be valid now, for servers and clients, and be signed by an authority "
        "in {}. Append any intermediate certificates to it.\nNothing was changed.",
        printable(files.cert_file), X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get())),
        printable(files.ca_cert_file));
  }
  return {};
}

}  // namespace holdfast::sentinel::cli
