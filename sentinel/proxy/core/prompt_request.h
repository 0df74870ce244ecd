// Tells blocking requests from others. That affects the reported pauses, and never what is sent. Pure.
#pragma once

#include <string_view>

namespace holdfast::sentinel::proxy {

// Returns whether the input begins with a complete request that is not a blocking command.
bool expects_prompt_reply(std::string_view input);

// Returns whether the input begins with SITE HELLO, after any AUTH requests.
bool begins_with_site_hello(std::string_view input);

// Returns whether the input consists of whole requests that are known to change nothing, so that any primary may execute them again.
// The input must not begin within a transaction.
bool has_only_reads(std::string_view input);

}  // namespace holdfast::sentinel::proxy
