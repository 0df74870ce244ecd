#include "sentinel/view/seats.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "common/page/words.h"

namespace holdfast::sentinel {

namespace {

using Kind = Contact::Kind;
using Part = std::optional<Seat::Process> Seat::*;

bool is_known(const Contact* contact) {
  return contact != nullptr && (contact->is_monitored() || contact->kind == Kind::this_sentinel);
}

int rank_of(const Contact* contact) {
  if (contact == nullptr) return -1;
  return (contact->identified ? 4 : 0) + (is_known(contact) ? 2 : 0) + (contact->connected ? 1 : 0);
}

// A host may have several addresses, of which only some lead to the process.
Seat::Process best_of(std::span<const Contact> contacts, std::span<const std::string> hosts, uint16_t port) {
  Seat::Process best{{hosts.front(), port}};
  for (const Contact& contact : contacts) {
    if (contact.address.port != port || std::ranges::find(hosts, contact.address.host) == hosts.end()) continue;
    // A peer's address is also probed until its own connection is up.
    const auto is_monitored_here = [&](const Contact& other) {
      return other.is_monitored() && other.address == contact.address;
    };
    if (!contact.is_monitored() && std::ranges::any_of(contacts, is_monitored_here)) continue;
    if (rank_of(&contact) > rank_of(best.contact)) best = {contact.shown, &contact};
  }
  return best;
}

bool is_same_process(const Contact* a, const Contact* b) {
  if (a == nullptr || b == nullptr) return false;
  return a == b || (a->identified && b->identified && a->id && a->id == b->id);
}

const Seat* seat_with(std::span<const Seat> seats, Part part, const Contact* contact) {
  const auto found =
      std::ranges::find_if(seats, [&](const Seat& seat) { return seat.*part && (seat.*part)->contact == contact; });
  return found == seats.end() ? nullptr : &*found;
}

bool repeats(std::span<const Seat> seats, const Seat& seat) {
  return std::ranges::any_of(seats, [&](const Seat& other) {
    return other.gap == Seat::Gap::none && (is_same_process(other.node->contact, seat.node->contact) ||
                                            is_same_process(other.sentinel->contact, seat.sentinel->contact));
  });
}

std::vector<Seat> listed_seats(const GroupReport& report) {
  std::vector<Seat> seats;
  const auto seat_at = [&](const ListedMember& entry, std::string name, std::span<const std::string> hosts) {
    return Seat{.name = std::move(name),
                .host = hosts.size() == entry.addresses.size() ? entry.name.host : hosts.front(),
                .node = best_of(report.nodes, hosts, entry.name.node_port),
                .sentinel = best_of(report.sentinels, hosts, entry.name.sentinel_port)};
  };
  for (const ListedMember& entry : report.listed) {
    const MemberName& name = entry.name;
    const auto on_host = std::ranges::count(report.listed, name.host, [](const auto& each) { return each.name.host; });
    const std::string label = on_host > 1 ? address_text({name.host, name.node_port}) : name.host;
    if (entry.addresses.empty()) {
      seats.push_back({.name = label,
                       .host = name.host,
                       .gap = entry.looked_up ? Seat::Gap::unresolved : Seat::Gap::looking_up,
                       .node = Seat::Process{{"", name.node_port}},
                       .sentinel = Seat::Process{{"", name.sentinel_port}}});
    } else if (entry.addresses.size() == 1 || report.listed.size() >= *report.size) {
      Seat seat = seat_at(entry, label, entry.addresses);
      if (entry.addresses.size() == 1 || !repeats(seats, seat)) seats.push_back(std::move(seat));
    } else {  // The name stands for several members. DNS returns their addresses in any order.
      std::vector<std::string> addresses = entry.addresses;
      std::ranges::sort(addresses);
      for (const std::string& address : addresses) {
        Seat seat = seat_at(entry, fmt::format("{} ({})", label, address), {&address, 1});
        if (!repeats(seats, seat)) seats.push_back(std::move(seat));
      }
    }
  }
  return seats;
}

// Behind NAT, a process is monitored at another address than the listed one. An entry without a port also stands for a
// process with another port on that host.
void follow_aliases(std::vector<Seat>& seats, Part part, std::span<const Contact> contacts) {
  for (Seat& seat : seats) {
    Seat::Process& process = *(seat.*part);
    if (process.contact == nullptr || is_known(process.contact)) continue;
    const auto alias = std::ranges::find_if(contacts, [&](const Contact& contact) {
      if (!contact.is_monitored() || seat_with(seats, part, &contact) != nullptr) return false;
      return is_same_process(&contact, process.contact) ||
             (part == &Seat::node && process.address.port == MemberName().node_port && !process.contact->connected &&
              contact.kind != Kind::follower && contact.address.host == process.address.host);
    });
    if (alias != contacts.end()) process = {alias->shown, &*alias};
  }
}

void mark_repeated(std::vector<Seat>& seats, Part part) {
  for (Seat& seat : seats) {
    Seat::Process& process = *(seat.*part);
    for (const Seat& other : seats) {
      const Contact* theirs = (other.*part)->contact;
      if (&other == &seat || !is_same_process(theirs, process.contact)) continue;
      const bool comes_first = is_known(theirs) != is_known(process.contact) ? is_known(theirs) : &other < &seat;
      if (comes_first && process.same_as.empty()) process.same_as = other.name;
    }
  }
}

size_t count_of(std::span<const Seat> seats, Part part) {
  return static_cast<size_t>(
      std::ranges::count_if(seats, [&](const Seat& seat) { return seat.*part && !seat.is_spare; }));
}

void add_seat(std::vector<Seat>& seats, Part part, const Contact& contact) {
  Seat& seat = seats.emplace_back(Seat{.name = address_text(contact.shown), .host = contact.shown.host});
  seat.*part = {contact.shown, &contact};
}

// Returns the seat of a node on this host that has no sentinel yet, or null.
Seat* seat_beside(std::vector<Seat>& seats, const std::string& host) {
  const auto found = std::ranges::find_if(seats, [&](const Seat& seat) {
    return !seat.sentinel && !seat.is_spare && seat.node->contact->address.host == host;
  });
  return found == seats.end() ? nullptr : &*found;
}

// Other sentinels may list members that this one does not. One that is gone has a seat only while its place is vacant.
void add_unlisted(std::vector<Seat>& seats, const GroupReport& report) {
  const auto is_shown = [&](Part part, const Contact& contact) {
    if (!contact.is_monitored() || seat_with(seats, part, &contact) != nullptr) return false;
    return contact.replies || contact.kind != Kind::member || count_of(seats, part) < *report.size;
  };
  for (const Contact& node : report.nodes) {
    if (!is_shown(&Seat::node, node)) continue;
    add_seat(seats, &Seat::node, node);
    seats.back().is_spare = node.kind == Kind::follower;
  }
  for (const Contact& sentinel : report.sentinels) {
    if (!is_shown(&Seat::sentinel, sentinel)) continue;
    if (Seat* seat = seat_beside(seats, sentinel.address.host)) {
      seat->sentinel = {sentinel.shown, &sentinel};
    } else {
      add_seat(seats, &Seat::sentinel, sentinel);
    }
  }
}

void find_this_sentinel(std::vector<Seat>& seats, const Endpoint& own) {
  auto found = std::ranges::find_if(seats, [](const Seat& seat) {
    return seat.sentinel && seat.sentinel->contact != nullptr && seat.sentinel->contact->kind == Kind::this_sentinel;
  });
  if (found == seats.end())
    found =
        std::ranges::find_if(seats, [&](const Seat& seat) { return seat.sentinel && seat.sentinel->address == own; });
  if (Seat* seat = found != seats.end() ? &*found : seat_beside(seats, own.host)) {
    seat->has_this_sentinel = true;
    if (!seat->sentinel) seat->sentinel = {own};
  }
}

// An entry may name a host that runs only a node or only a sentinel, or a spare host that runs neither.
void drop_unneeded(std::vector<Seat>& seats, size_t size) {
  const auto is_found = [](const Seat& seat, Part part) {
    return seat.*part && (is_known((seat.*part)->contact) || (part == &Seat::sentinel && seat.has_this_sentinel));
  };
  const auto is_complete = [&](Part part) {
    const auto found =
        std::ranges::count_if(seats, [&](const Seat& seat) { return !seat.is_spare && is_found(seat, part); });
    return static_cast<size_t>(found) >= size;
  };
  const bool has_nodes = is_complete(&Seat::node), has_sentinels = is_complete(&Seat::sentinel);
  for (Seat& seat : seats) {
    const bool node = is_found(seat, &Seat::node), sentinel = is_found(seat, &Seat::sentinel);
    if (has_nodes && !node && sentinel) seat.node.reset();
    if (has_sentinels && !sentinel && node) seat.sentinel.reset();
    seat.is_spare |= has_nodes && has_sentinels && !node && !sentinel;
  }
}

std::vector<Seat> classic_seats(const GroupReport& report) {
  std::vector<Seat> seats;
  for (const Contact& node : report.nodes) add_seat(seats, &Seat::node, node);
  std::ranges::sort(seats, {}, [](const Seat& seat) { return seat.node->address; });
  const Endpoint& own = report.own_address;
  const size_t nodes = seats.size();
  seats.push_back({.name = own.host.empty() ? "this sentinel" : address_text(own),
                   .host = own.host,
                   .sentinel = Seat::Process{own},
                   .has_this_sentinel = true});
  for (const Contact& sentinel : report.sentinels) add_seat(seats, &Seat::sentinel, sentinel);
  std::ranges::sort(std::span(seats).subspan(nodes), {}, [](const Seat& seat) { return seat.sentinel->address; });
  return seats;
}

}  // namespace

std::vector<Seat> seats_of(const GroupReport& report) {
  if (!report.size) return classic_seats(report);
  std::vector<Seat> seats = listed_seats(report);
  follow_aliases(seats, &Seat::node, report.nodes);
  follow_aliases(seats, &Seat::sentinel, report.sentinels);
  mark_repeated(seats, &Seat::node);
  mark_repeated(seats, &Seat::sentinel);
  add_unlisted(seats, report);
  find_this_sentinel(seats, report.own_address);
  drop_unneeded(seats, *report.size);
  for (size_t found = count_of(seats, &Seat::node); found < *report.size; ++found)
    seats.push_back({.name = fmt::format("member {}", found + 1), .host = "", .gap = Seat::Gap::unlisted});
  return seats;
}

}  // namespace holdfast::sentinel
