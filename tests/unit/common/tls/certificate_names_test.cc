#include "common/tls/certificate_names.h"

#include <gtest/gtest.h>
#include <openssl/ssl.h>

#include <memory>
#include <string>
#include <vector>

#include "common/tls/context.h"
#include "tests/unit/common/tls/certificates.h"

namespace holdfast::tls {
namespace {

class CertificateNamesTest : public testing::Test {
 protected:
  X509* certificate(const std::string& common_name, const char* names) {
    files_.make(common_name, 1'000'000, "", names);
    context_ = *Context::load(files_.options(common_name, common_name));
    return SSL_CTX_get0_certificate(context_->for_clients());
  }

  Certificates files_;
  std::shared_ptr<const Context> context_;
};

TEST_F(CertificateNamesTest, MatchesNamesAndAddressesInAnySpelling) {
  X509* const named = certificate("subject", "DNS:db1.example.com,DNS:*.pods.test,DNS:10.0.0.2,IP:10.0.0.1,IP:fe80::1");
  for (const char* host :
       {"db1.example.com", "DB1.Example.com.", ".example.com", "a.pods.test", "10.0.0.1", "fe80:0::1%eth0"}) {
    EXPECT_TRUE(is_valid_for(named, host)) << host;
  }
  for (const char* host : {"", ".", "db1", "subject", "example.com", "*.example.com", ".ample.com", "pods.test",
                           "a.b.pods.test", "10.0.0.2", "fe80::2"}) {
    EXPECT_FALSE(is_valid_for(named, host)) << host;
  }
}

TEST_F(CertificateNamesTest, AMismatchShowsBothSidesAsText) {
  X509* const old_style = certificate("db\x1b", "IP:::1");
  EXPECT_EQ(name_mismatch(old_style, std::vector<std::string>{"a", "::1"}), "");
  EXPECT_EQ(name_mismatch(old_style, std::vector<std::string>{"a", "::2"}),
            R"(expected the name "a" or "::2", but it is for "db\x1b" and "::1" (tls-verify-names, tls-peer-names))");
  EXPECT_TRUE(is_valid_for(certificate("db1", ""), "db1"));
}

}  // namespace
}  // namespace holdfast::tls
