// Sends one message to many clients. A long one is written once for each protocol and shared by the clients; a short
// one is written into each client's buffer, which costs less.
#pragma once

#include <array>
#include <memory>
#include <span>
#include <string>
#include <utility>

#include "common/resp/writer.h"
#include "common/session/session.h"
#include "common/session/shared_message.h"

namespace holdfast::server {

inline constexpr size_t kMinShared = 4096;

// `write(resp::Writer&)` writes the message, about `bytes` long.
template <class Write>
void broadcast(std::span<Session* const> clients, size_t bytes, OutputMemory& memory, const Write& write) {
  std::array<std::shared_ptr<SharedMessage>, 2> written;  // RESP2, RESP3
  for (Session* client : clients) {
    if (bytes < kMinShared || clients.size() == 1) {
      const size_t begin = client->reply().buffer().size();
      write(client->reply());
      client->message_came(begin);
    } else {
      auto& message = written[client->protocol() == 3 ? 1 : 0];
      if (message == nullptr) {
        std::string text;
        resp::Writer writer(text, client->protocol());
        write(writer);
        message = std::make_shared<SharedMessage>(std::move(text), memory);
      }
      client->take_message(message);
    }
    client->output_ready();
  }
}

}  // namespace holdfast::server
