#include "common/config/open_access.h"

#include <gtest/gtest.h>

namespace holdfast::config {
namespace {

TEST(OpenAccess, WarnsOnlyIfOtherHostsCanLogInWithoutAPassword) {
  ServerOptions options;
  options.port = 6379;
  access::Users users;
  EXPECT_FALSE(open_access_warning(options, users));
  options.protected_mode = false;
  EXPECT_TRUE(open_access_warning(options, users).value_or("").contains("over the network"));
  options.bind = {"127.0.0.1", "-::1"};
  EXPECT_FALSE(open_access_warning(options, users));
  options.bind.emplace_back("10.0.0.1");
  EXPECT_TRUE(open_access_warning(options, users));
  users.set_default_password("secret");
  EXPECT_FALSE(open_access_warning(options, users));
}

TEST(OpenAccess, ARequiredClientCertificateProtectsATlsPort) {
  ServerOptions options;
  options.protected_mode = false;
  options.port = 0;
  options.tls_port = 6379;
  const access::Users users;
  EXPECT_FALSE(open_access_warning(options, users));
  options.tls.auth_clients = TlsAuthClients::optional;
  EXPECT_TRUE(open_access_warning(options, users));
}

}  // namespace
}  // namespace holdfast::config
