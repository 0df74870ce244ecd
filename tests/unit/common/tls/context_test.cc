#include "common/tls/context.h"

#include <gtest/gtest.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <utility>
#include <vector>

#include "common/time/clock.h"
#include "tests/unit/common/tls/certificates.h"

namespace holdfast::tls {
namespace {

class ContextTest : public testing::Test {
 protected:
  ContextTest() {
    files_.make("one", 100'000'000);
    files_.make("other");
    options_ = files_.options("one", "one");
  }
  // The option at fault and the reason.
  std::string problem() const {
    const auto context = Context::load(options_);
    return context ? "none" : context.error().option + ": " + context.error().text;
  }

  // What the operator is told so long from now.
  std::vector<std::string> warnings(std::chrono::hours later = {}) const {
    const auto context = Context::load(options_);
    if (!context) return {context.error().text};
    return (*context)->warnings(SystemClock().wall_now() + later);
  }

  Certificates files_;
  config::TlsOptions options_;
};

TEST_F(ContextTest, LoadsWhatFitsTogether) {
  EXPECT_EQ(problem(), "none");
  options_.protocols = "TLSv1.2 tlsv1.3";
  options_.client_cert_file = files_.path("other.crt");
  options_.client_key_file = files_.path("other.key");
  EXPECT_EQ(problem(), "none");
}

TEST_F(ContextTest, NamesTheOptionAtFault) {
  options_.key_file = files_.path("other.key");
  EXPECT_EQ(problem(),
            "tls-key-file: The key " + options_.key_file + " does not belong to the certificate " + options_.cert_file);
  options_.key_file = files_.path("none.key");
  EXPECT_EQ(problem(), "tls-key-file: Failed to load the key " + options_.key_file + ": No such file or directory");
  options_ = files_.options("none", "one");
  EXPECT_EQ(problem(),
            "tls-cert-file: Failed to load the certificate " + options_.cert_file + ": No such file or directory");
  options_ = files_.options("one", "none");
  EXPECT_EQ(problem(), "tls-ca-cert-file: Failed to load the CA certificates " + options_.ca_cert_file +
                           ": No such file or directory");
  options_ = files_.options("one", "one");
  options_.protocols = "SSLv3";
  EXPECT_TRUE(problem().starts_with("tls-protocols: 'SSLv3' is not a TLS version")) << problem();
  options_.protocols = "";
  options_.ciphers = "nonsense";
  EXPECT_TRUE(problem().starts_with("tls-ciphers: ")) << problem();
  EXPECT_TRUE((options_ = {}, problem()).starts_with("tls-cert-file: ")) << problem();
}

TEST_F(ContextTest, SaysWhatIsWrongWithAFile) {
  files_.make_key("edwards");
  options_.key_file = files_.path("edwards.key");  // of another kind than the certificate's
  EXPECT_TRUE(problem().ends_with(" does not belong to the certificate " + options_.cert_file)) << problem();

  options_ = files_.options("one", "one");
  files_.write("chain.crt", files_.text("other.crt") + files_.text("one.crt"));
  options_.cert_file = files_.path("chain.crt");
  EXPECT_TRUE(problem().ends_with("the key's certificate must come first in the file")) << problem();

  options_ = files_.options("one", "one");
  files_.make_key("secret", "correct");
  options_.key_file = files_.path("secret.key");
  EXPECT_TRUE(problem().ends_with("it has a passphrase: set tls-key-file-pass")) << problem();
  options_.key_file_pass = "wrong";
  EXPECT_TRUE(problem().ends_with("tls-key-file-pass is wrong, or the key is damaged")) << problem();
  options_.key_file_pass = "correct";
  EXPECT_TRUE(problem().find("does not belong") != std::string::npos) << problem();

  const std::string certificate = files_.text("one.crt");
  const std::pair<std::string, std::string> bad[] = {
      {"", ": it is empty"},
      {"0\x82\x01\x02", ": it is not in PEM format"},
      {files_.text("one.key"), ": it has no certificate, only: private key"},
      {certificate.substr(0, certificate.size() / 2), ": its certificate is damaged or truncated (bad end line)"}};
  for (const auto& [text, reason] : bad) {
    files_.write("bad.pem", text);
    options_ = files_.options("one", "one");
    options_.cert_file = files_.path("bad.pem");
    EXPECT_TRUE(problem().ends_with(reason)) << problem();
    options_ = files_.options("one", "one");
    options_.ca_cert_file = files_.path("bad.pem");
    EXPECT_TRUE(problem().ends_with(reason)) << problem();
  }
  options_ = files_.options("one", "one");
  options_.key_file = options_.cert_file;
  EXPECT_TRUE(problem().ends_with(": it has no private key, only: certificate")) << problem();
  options_ = files_.options("one", "one");
  options_.dh_params_file = options_.cert_file;
  EXPECT_TRUE(problem().ends_with(": it has no dh parameters, only: certificate")) << problem();
}

TEST_F(ContextTest, HalfAnIdentityForOutgoingConnectionsHasNoEffect) {
  options_.client_cert_file = files_.path("none.crt");
  EXPECT_EQ(warnings(), std::vector<std::string>{"tls-client-cert-file has no effect without tls-client-key-file: "
                                                 "outgoing connections use tls-cert-file"});
  std::swap(options_.client_cert_file, options_.client_key_file);
  EXPECT_EQ(warnings(), std::vector<std::string>{"tls-client-key-file has no effect without tls-client-cert-file: "
                                                 "outgoing connections use tls-cert-file"});
}

TEST_F(ContextTest, WarnsOfCertificatesThatOthersRefuseNowOrSoon) {
  const auto day = std::chrono::hours(24);
  EXPECT_EQ(warnings(), std::vector<std::string>{});
  options_ = files_.options("other", "one");
  const std::string name = "The certificate " + options_.cert_file;
  EXPECT_EQ(warnings(-day), std::vector<std::string>{name + " is not valid yet: peers will reject it until it is"});
  EXPECT_EQ(warnings(), std::vector<std::string>{name + " expires in 11 days"});
  EXPECT_EQ(warnings(3 * day), std::vector<std::string>{name + " expires in 8 days"});
  EXPECT_EQ(warnings(12 * day), std::vector<std::string>{name + " has expired: peers will reject it. Replace it."});
}

TEST_F(ContextTest, WarnsOfACertificateThatOtherServersRefuse) {
  files_.make("public", 100'000'000, "serverAuth");
  files_.make("client", 100'000'000, "clientAuth");
  options_ = files_.options("public", "one");
  EXPECT_EQ(warnings(), std::vector<std::string>{});
  options_.replication = true;
  ASSERT_EQ(warnings().size(), 1U);
  EXPECT_TRUE(
      warnings()[0].starts_with("The certificate for outgoing connections is not valid for client authentication"));
  options_.auth_clients = config::TlsAuthClients::no;
  EXPECT_EQ(warnings(), std::vector<std::string>{});
  options_.auth_clients = config::TlsAuthClients::yes;
  options_.client_cert_file = files_.path("client.crt");
  options_.client_key_file = files_.path("client.key");
  EXPECT_EQ(warnings(), std::vector<std::string>{});
}

TEST_F(ContextTest, WarnsOfFoldersWithoutAuthorities) {
  options_.ca_cert_dir = files_.path("authorities");
  EXPECT_EQ(warnings(), std::vector<std::string>{"tls-ca-cert-dir provides no CA certificates: " +
                                                 options_.ca_cert_dir + ": No such file or directory"});
  std::filesystem::create_directory(options_.ca_cert_dir);
  files_.write("authorities/ca.crt", files_.text("one.crt"));
  EXPECT_EQ(warnings(),
            std::vector<std::string>{"tls-ca-cert-dir provides no CA certificates: " + options_.ca_cert_dir +
                                     " contains no hash links (create them with openssl rehash)"});
  files_.write("authorities/0123abcd.0", files_.text("one.crt"));
  EXPECT_EQ(warnings(), std::vector<std::string>{});
}

}  // namespace
}  // namespace holdfast::tls
