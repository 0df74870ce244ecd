// The responses of the HTTP endpoint: an immutable table of paths that the main loop builds and publishes.
//
// A path has a fixed response, or a handler that computes one from the request and from data captured by value (or by
// shared_ptr to const). Handlers run on the HTTP thread, so they must be pure and not access anything of the main loop.
// Build a Snapshot on one thread, publish it as shared_ptr<const Snapshot>, and do not change it afterwards.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace holdfast::http {

inline constexpr std::string_view kJson = "application/json";
inline constexpr std::string_view kEventStream = "text/event-stream";

struct Response {
  unsigned status = 200;
  std::string content_type{kJson};
  std::string body;
  std::vector<std::pair<std::string, std::string>> headers{};  // besides those that every response has
};

// One part of a live page: the element with this id, as HTML.
struct Part {
  std::string name;
  std::string html;
};

// What other threads know about a main loop that is silent.
struct Silence {
  bool busy = false;      // it is using CPU time for a command
  bool excused = false;   // the sentinels know that, and still regard this node as the primary
  bool given_up = false;  // sentinels could excuse it, but most do not
};

struct Request {
  std::string path;                                        // percent-decoded, without the query
  std::vector<std::pair<std::string, std::string>> query;  // decoded, in order
  std::string last_event_id;                               // header of reconnecting clients of server-sent events
  std::string rest;                                        // the path after the prefix, for add_prefix
  std::chrono::milliseconds snapshot_age{0};               // time since publish: how long the main loop was silent
  Silence silence{};

  // Returns the first value of a query parameter, or nothing if the query lacks it.
  std::optional<std::string_view> parameter(std::string_view name) const;
};

// Splits a request target ("/replica?lag=10mb") and decodes it. Returns nothing if it is malformed or not an absolute
// path.
std::optional<Request> parse_target(std::string_view target);

// Returns a response with the body {"error": "..."}; escapes the text.
Response error_response(unsigned status, std::string_view text);

class Snapshot {
 public:
  using Handler = std::function<Response(const Request&)>;

  void add(std::string path, Response response);
  void add(std::string path, Handler handler);
  // Adds a handler for every path below `prefix`, which ends with a slash ("/quorum/"). The handler finds the rest of
  // the path in Request::rest. The prefix alone is not found.
  void add_prefix(std::string prefix, Handler handler);
  // Adds a path, or a prefix if it ends with a slash, whose status code needs no password.
  void add_health_check(std::string path, Handler handler);

  // Adds a page that goes on: whoever asks for the path gets all its parts as server-sent events, and then each part that
  // has changed in a later Snapshot. The same request must give parts of the same names. Nothing: there is no such page.
  using PartsHandler = std::function<std::optional<std::vector<Part>>(const Request&)>;
  void add_live(std::string path, PartsHandler handler);

  // Returns the response to a request; 404 if the path is unknown.
  Response answer(Request request) const;
  // Returns the response for a client that has not sent the password: the verdict of a health check without its details,
  // and otherwise 401.
  Response answer_anonymous(Request request) const;
  // Returns the parts of a page that goes on; nothing if the path is none.
  std::optional<std::vector<Part>> parts(Request request) const;

 private:
  template <class H>
  struct Table {
    std::map<std::string, H, std::less<>> paths, prefixes;
    // Returns the handler for a request, and sets its `rest`; null: none.
    const H* find(Request& request) const;
  };
  Table<Handler> answers_, health_checks_;
  Table<PartsHandler> live_;
};

}  // namespace holdfast::http
