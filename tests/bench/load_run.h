// A closed loop of load on one server: each connection sends a pipeline of requests in one write, waits for all their
// replies and, after its think time, sends the next. One thread, level-triggered epoll.
//
// What is measured begins after the warm-up and ends with the last second (or request) asked for; the CPU time of
// server and load is read at the same two instants. A latency is from the write of a request's pipeline to the read
// that brought its reply. Time in which a processor stood still (standstill.h) is in no figure. Errors: operating errors
// in the Result; error replies are counted, not fatal.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <ctime>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/random.h"
#include "common/base/result.h"
#include "common/net/transport.h"
#include "common/tls/context.h"
#include "tests/bench/latency_recorder.h"
#include "tests/bench/reply_scanner.h"
#include "tests/bench/request_template.h"
#include "tests/bench/standstill.h"

namespace holdfast::bench {

struct LoadOptions {
  uint16_t port = 6379;
  // One number: each request is any of `mix`. Else one for each of `mix`, which those connections keep to.
  std::vector<size_t> connections{50};
  size_t pipeline = 1;
  std::vector<RequestTemplate> mix;      // taken with equal chance; repeat one to give it weight
  std::optional<RequestTemplate> first;  // each connection's first request
  std::optional<RequestTemplate> last;   // behind each pipeline; no request, but all wait for its reply
  Sequence sequence;
  uint64_t requests = 0;  // 0: `seconds` decide
  double seconds = 0;
  double warmup_seconds = 0;
  double requests_per_second = 0;           // 0: as fast as the replies come
  bool random_arrivals = false;             // at that rate, pipelines start as a Poisson process
  uint64_t think_nanos = 0;                 // from the replies to the next requests
  pid_t server = 0;                         // whose CPU time to read; 0: nobody's
  std::vector<pid_t> watched;               // whose ProcessUsage to read
  std::shared_ptr<const tls::Context> tls;  // null: the connections are plain
  uint64_t seed = 1;
};

// The sums over all threads of a process.
struct ProcessUsage {
  uint64_t cpu_nanos = 0;
  uint64_t wakeups = 0;  // voluntary context switches
};

struct LoadFigures {
  std::vector<LatencyRecorder> latencies;  // of what was answered within the measured time, by LoadOptions::connections
  double seconds = 0;
  double standstill_seconds = 0;  // not in `seconds`
  double server_cpu_seconds = 0;
  double load_cpu_seconds = 0;
  std::vector<ProcessUsage> watched;  // by LoadOptions::watched
  uint64_t errors = 0;                // over the whole run
  uint64_t nulls = 0;
  std::string first_error;
};

class LoadRun {
 public:
  explicit LoadRun(LoadOptions options);
  ~LoadRun();
  LoadRun(const LoadRun&) = delete;
  LoadRun& operator=(const LoadRun&) = delete;

  Result<LoadFigures> run();

 private:
  struct Client {
    std::unique_ptr<net::Transport> transport;
    size_t group = 0;     // the index of its number in LoadOptions::connections
    bool begun = false;   // its first request is sent
    size_t awaited = 0;   // replies of the pipeline in flight
    size_t requests = 0;  // in it
    uint64_t sent_at = 0;
    std::string output;
    size_t output_sent = 0;
    bool wants_write = false;
    ReplyScanner scanner;
  };

  Result<> connect_all();
  Result<std::unique_ptr<net::Transport>> connect() const;
  Result<> loop();
  Result<> flush(Client& client);
  Result<> read_replies(Client& client);
  Result<> take_replies(Client& client, std::string_view bytes);
  Result<> begin_pipeline(Client& client);
  Result<> wake_idle();
  void end_thinking();
  timespec longest_wait() const;
  // Moves between warm-up, measuring and draining as time goes by.
  void follow_time();
  void begin_measuring();
  void end_measuring();
  void record_latency(const Client& client, size_t replies);
  void record_held();
  // How many requests may be sent now, at most a pipeline.
  size_t allowance() const;

  enum class Phase { kWarmup, kMeasuring, kDraining };
  struct Answered {
    uint64_t sent_at, received_at;
    size_t replies, group;
  };

  struct Thinking {
    uint64_t until;
    size_t client;
  };

  LoadOptions options_;
  LoadFigures figures_;
  SeededRandom random_;
  std::vector<Client> clients_;
  std::vector<size_t> idle_;       // clients without a request in flight, while requests may come again
  std::deque<Thinking> thinking_;  // all for the same time, so in its order
  std::vector<char> input_;
  int epoll_ = -1;
  Phase phase_ = Phase::kWarmup;
  uint64_t begun_ = 0;
  uint64_t measuring_since_ = 0;
  uint64_t server_cpu_ = 0;
  uint64_t load_cpu_ = 0;
  std::vector<ProcessUsage> watched_before_;
  uint64_t next_arrival_ = 0;
  uint64_t sent_ = 0;
  uint64_t answered_ = 0;
  uint64_t now_ = 0;
  std::vector<Answered> held_;  // until it is known whether a processor stood still
  Standstill standstill_;
};

}  // namespace holdfast::bench
