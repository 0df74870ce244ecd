// An accepted client: receives and executes its requests and sends its replies. Created and destroyed by Server.
// Executor thread only.
//
// request_input.h holds what is received and not executed, reply_output.h what is to be sent. The Turn decides when a
// connection reads, sends and closes, so a connection never closes in the middle of a call.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>

#include "common/net/send_batch.h"
#include "common/net/socket.h"
#include "common/net/stream.h"
#include "common/server/client_socket.h"
#include "common/server/reply_output.h"
#include "common/server/request_input.h"
#include "common/server/socket_memory.h"
#include "common/server/turn_pacer.h"
#include "common/session/session.h"

namespace holdfast::server {

class Link;
class Server;
class Turn;

class Connection final : public Session, private net::StreamEvents {
 public:
  // Requests that are received and parsed ahead of their execution, in a group with other clients.
  struct ReadAhead {
    net::Transfer received;
    std::span<const ParsedRequest> requests;  // in `parsed`, unless an I/O thread has parsed them
    size_t number = RequestHandler::kAlone;   // of its only request, in the prefetched group
    std::array<ParsedRequest, RequestInput::kBatch> parsed;
  };

  // Which lists of the Turn it is in. Only the Turn changes this.
  struct Listed {
    bool to_read = false, to_flush = false, to_close = false, to_resume = false;
    bool at_gate = false;
    bool unconfirmed = false;  // read empty, and not yet seen silent
  };

  Connection(Server& server, Turn& turn, std::unique_ptr<net::Transport> transport, bool unix_socket, uint64_t id);
  ~Connection() override;

  void start();                                    // begins to read
  void detach(ThreadedSocket::Receiver receiver);  // see Server::detach()

  // Receives requests and executes them.
  void read();
  // Do the same in two steps.
  void read_ahead(ReadAhead& ahead);
  void finish_read(const ReadAhead& ahead);
  std::span<const std::string_view> arguments(const ParsedRequest& parsed) const { return input_.arguments(parsed); }
  // Executes the requests that waited while the client was suspended, then reads on.
  void execute_rest();

  // Sends as much as the gate and the socket allow.
  void flush();
  // For net::SendBatch. flush() must follow.
  net::SendBatch::Output output_for_batch();
  void sent_in_batch(size_t count);

  // Returns whether the client does not take its output: messages at the moment, or replies for ten seconds, in which it
  // sent nothing either. A client may send many requests before it reads, but does not know how many messages come.
  bool stands_still() const;

  // Checks the output limit and frees an idle client's memory. To be called once a second.
  void tend();
  // Frees the buffers before the connection closes. `input_too` requires that no input is being executed.
  void free_buffers(bool input_too);

  bool is_channel() const { return socket_.is_channel(); }  // of a trunk
  bool in_request() const { return in_request_; }
  bool waits_at_gate() const;
  // Marks what the gate holds back of the output so far, unless a command is writing it.
  void mark_output();

  void output_ready() override;
  void send_ahead() override;
  void close_after_reply() override;
  void close_now() override;
  void drop() override;
  bool may_have_left() const override;
  void resume() override;
  void withhold_output(bool on) override;
  void set_output_source(OutputSource* source) override;
  bool reply_too_long() override;
  void keep_message(size_t begin) override;
  void message_came(size_t begin) override;
  void answered_late(size_t begin) override;
  void take_message(const std::shared_ptr<SharedMessage>& message) override;

  std::string remote_address() const override { return remote_; }
  std::string local_address() const override { return local_; }
  int file_descriptor() const override { return is_channel() ? -1 : socket_.fd(); }
  bool from_loopback() const override { return loopback_; }
  bool from_unix_socket() const override { return unix_; }
  bool encrypted() const override { return socket_.encrypted(); }
  size_t input_bytes() const override { return input_.unparsed_bytes(); }
  size_t input_free_bytes() const override { return input_.buffer_bytes() - input_bytes(); }
  size_t object_bytes() const override;
  size_t output_bytes() const override { return replies_.waiting_bytes() + late_messages_.size(); }
  size_t output_blocks() const override { return replies_.blocks(); }
  size_t output_block_bytes() const override { return replies_.block_bytes(); }
  size_t reply_buffer_bytes() const override { return output_.capacity() + 1; }
  size_t reply_buffer_used() const override { return replies_.buffer_used(); }
  size_t reply_buffer_peak() const override { return replies_.buffer_peak(); }

  Listed listed;

 private:
  friend class Link;

  void readable() override;
  void writable() override;
  bool may_buffer_more() const override;
  net::Transfer receive();
  void read_on(net::Transfer received, int reads);
  bool input_waits() const { return held_ || listed.to_resume; }  // for something other than more input
  void report_read();                                             // to the link, if there is one
  void go_on_reading(net::Transfer received);
  void count_input(size_t bytes);
  void end_of_input();
  bool read_far_enough() const;

  void process_input();
  bool execute_batch();
  RequestInput::Batch parse_batch(std::span<ParsedRequest> parsed);
  bool execute(std::span<const ParsedRequest> parsed);
  bool execute_pipeline(std::span<const ParsedRequest> parsed);
  bool execute_one(const ParsedRequest& parsed, size_t number);
  void refuse_input();
  void start_tls();
  // `number` is the request's place among those prefetched (RequestHandler::handle()). Returns false if it must be
  // handed over again later.
  bool handle_request(std::span<const std::string_view> args, size_t number);
  void hold_request();
  void check_output();
  void apply_reply_mode(ReplyMode before, size_t output_before);
  void finish_batch();
  void check_large_input(size_t needed);

  // The output lacks long strings at first: `long_parts_` has them.
  void place_long_parts();
  void complete_output(size_t begin);  // copies them into it, from `begin` on
  void cut_output(size_t begin);

  void pass_gate();                   // marks the output since the last call if the gate holds it
  void hold_output(uint64_t offset);  // the same with the offset that it waits for
  void wait_without_reply();
  bool hears_only_sentinels() const;
  size_t sendable_end();
  void add_late_messages();
  // Returns whether a command is writing into the buffer, and may remember places in it.
  bool being_written() const { return in_request_ || replying; }
  void make_block_if_full();
  void limit_socket();
  Seconds host_patience() const;
  bool prepare_sending();
  void restart_output();
  bool send_replies(size_t end);
  bool send_source();
  bool count_sent(net::Transfer sent);
  void check_output_limit();

  Server& server_;
  Turn& turn_;
  ClientSocket socket_;
  const bool unix_;
  bool loopback_;
  std::string remote_, local_;
  net::HostWatch host_;
  std::unique_ptr<ThreadedSocket::Receiver> next_owner_;  // of the socket, after detach()

  RequestInput input_;
  uint64_t input_checked_until_ = 0;  // a value of `received_bytes`
  TurnPacer::ClientCount recent_reads_;
  std::unique_ptr<Link> link_;  // null: a direct connection

  ReplyOutput replies_;
  resp::LongParts long_parts_;
  std::string late_messages_;       // that came during a reply
  std::string kept_messages_;       // of the current request, to be kept when its reply is dropped
  bool messages_unmarked_ = false;  // the output since pass_gate() has messages from other clients' requests
  uint64_t dropped_offset_ = 0;     // the gate offset that the replies dropped by CLIENT REPLY would have waited for
  size_t messages_ = 0;             // bytes of messages in the output since it was last empty
  Instant full_since_{};            // the socket, if it waits to be writable
  OutputSource* source_ = nullptr;
  bool source_waits_ = false;  // its last write had to wait, and must be repeated before any other
  Instant soft_limit_since_{};
  bool over_soft_limit_ = false;
  int socket_share_ = SocketMemory::kUnlimited;  // as last set in the kernel

  bool in_request_ = false, withheld_ = false;  // adjacent, so that one instruction tests both
  bool event_missed_ = false;
  bool held_ = false;  // suspended with a request that must be handed over again
  bool close_when_sent_ = false, input_ended_ = false;
};

}  // namespace holdfast::server
