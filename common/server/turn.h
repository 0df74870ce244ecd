// The turn: what the event loop does for all clients between two waits for events. At its end it reads the clients that
// have sent something and executes their requests, in groups with keys prefetched together; then it runs the hook
// (which writes the log), sends all replies and closes connections. The calls below put work off until that end.
// The end begins by reading the trunks and taking the batches of the I/O threads, and finishes by writing to each of
// them. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "common/net/send_batch.h"
#include "common/net/timer.h"
#include "common/server/turn_pacer.h"
#include "common/trunk/trunks.h"

namespace holdfast::server {

class Activity;
class Connection;
class IoThreads;
class Server;

class Turn {
 public:
  // `closed` must remove a connection and destroy it.
  Turn(Server& server, std::function<void(Connection&)> closed);
  ~Turn();
  Turn(const Turn&) = delete;
  Turn& operator=(const Turn&) = delete;

  // Requests an end for this turn. Work that is put off requests one by itself.
  void request_end();
  void on_end(std::function<void()> hook) { hook_ = std::move(hook); }
  // Sends what waits for clients, the one whose command is running excepted, as far as they take it.
  void send_now();
  // Serves other clients for a moment, from within a command or a load that takes long.
  void serve_meanwhile();
  void report_to(Activity& activity) { activity_ = &activity; }

  void count_read(TurnPacer::ClientCount& client) { pacer_.count_read(client); }

  void read_soon(Connection& connection);
  void flush_soon(Connection& connection);
  void close_soon(Connection& connection);
  // Executes the connection's waiting requests at the end of the turn, not inside of the command that woke it.
  void resume_soon(Connection& connection);
  // Reads a connection that was read empty once more when it has fallen silent, to find an end that raised no event.
  void confirm_later(Connection& connection);

  // Registers a connection with output that waits at the reply gate.
  void wait_at_gate(Connection& connection);
  void release_gate(uint64_t offset);
  size_t disconnect_waiting();
  void mark_output();
  bool any_at_gate() const { return !at_gate_.empty(); }

  void use_io_threads(unsigned threads);          // see Server
  std::vector<size_t> io_thread_clients() const;  // see Server
  IoThreads* io_threads() const;                  // null: the executor serves new sockets itself

  trunk::Trunks& trunks() { return trunks_; }

 private:
  struct Group;

  void end();
  template <class Step>
  void hand_off(Step step);
  void pace(Instant now);
  void resume_connections();
  void read_connections(bool nested);
  Connection* next_to_read();
  void read_group();
  void prefetch_group();
  void flush_connections();
  void post_orders();
  void tell_of_closed();
  void close_connections();
  void confirm_silent();
  void forget(Connection& connection);

  Server& server_;
  const std::function<void(Connection&)> closed_;
  std::function<void()> hook_;

  bool end_posted_ = false;
  bool ending_ = false;
  bool was_long_ = false;     // the previous turn
  bool before_hook_ = false;  // in end(), before the hook: new work needs no other end

  Activity* activity_ = nullptr;
  TurnPacer pacer_;

  std::vector<Connection*> to_read_;
  size_t next_to_read_ = 0;  // those before it have been
  std::unique_ptr<Group> group_;
  std::vector<Connection*> to_flush_, flushing_, to_close_, to_resume_;
  size_t told_ = 0;  // how many of to_close_ the handler knows of
  std::vector<Connection*> at_gate_;
  std::vector<Connection*> unconfirmed_;
  net::Timer confirm_timer_;
  bool confirming_ = false;

  net::SendBatch send_batch_;
  trunk::Trunks trunks_;
  std::unique_ptr<IoThreads> io_threads_;
  bool posts_orders_ = false;  // the orders for the threads are about to be posted, and need no other end
};

}  // namespace holdfast::server
