#include "common/handlers/command_reference.h"

namespace holdfast::server {

std::string_view command_reference() {
  return R"(
auth [username@6.0.0] password
  Logs in, as the default user or the one named
client
  Inspects and manages client connections
client|caching mode=(YES | NO)
  Says whether the next command's keys are tracked
client|capa capability...
  Declares a capability of this connection; with redirect, a replica redirects it to the primary
client|getname
  Returns this connection's name
client|getredir
  Returns which client gets the invalidations of this one
client|help
  Lists the subcommands
client|id
  Returns this connection's id
client|info
  Describes this connection
client|kill filter=(ip:port | new-format=([ID client-id@2.8.12] | [TYPE normal_master_slave_pubsub=(NORMAL | MASTER@3.2.0 | SLAVE | REPLICA@5.0.0 | PUBSUB)@2.8.12] | [USER username] | [ADDR ip:port] | [LADDR ip:port@6.2.0] | [SKIPME yes/no] | [MAXAGE maxage:integer@7.4.0])...)
  Closes connections chosen by address, id, type or user
  O(N), N the clients
client|list [TYPE (NORMAL | MASTER | REPLICA | PUBSUB)@5.0.0] [ID id=(client-id...)@6.2.0]
  Describes the connections
  O(N), N the clients
client|maint_notifications status=(ON | OFF) [MOVING-ENDPOINT-TYPE moving-endpoint-type]
  Accepts the request that client libraries send to managed servers, and does nothing
client|no-evict enabled=(ON | OFF)
  Keeps this connection when clients are evicted for their memory
client|no-touch enabled=(ON | OFF)
  Stops this connection's commands from updating the LRU and LFU data of keys
client|pause timeout:integer [mode=(WRITE | ALL)@6.2.0]
  Holds back the commands of all clients, or only the writes, for a while
client|reply (ON | OFF | SKIP)
  Turns the replies to this connection off or on
client|setinfo attr=(LIB-NAME libname | LIB-VER libver)
  Sets the name or version of this connection's client library
client|setname connection-name
  Names this connection
client|tracking status=(ON | OFF) [REDIRECT client-id] [PREFIX prefix+...] [BCAST] [OPTIN] [OPTOUT] [NOLOOP]
  Turns client-side caching on or off
client|trackinginfo
  Returns how this connection uses client-side caching
client|unblock client-id [(TIMEOUT | ERROR)]
  Ends the wait of another client's blocking command
client|unpause
  Ends CLIENT PAUSE
  O(N), N the clients held back
command
  Describes all commands
  O(N), N the commands
command|count
  Counts the commands
command|docs [command-name...]
  Explains commands: what they do, cost and take
  O(N), N the commands named
command|getkeys
  Finds the keys in a request
  O(N), N the arguments
command|getkeysandflags
  Finds the keys in a request, and what is done with each
  O(N), N the arguments
command|help
  Lists the subcommands
command|info [command-name...]
  Describes the commands named
  O(N), N the commands named
command|list [FILTERBY filterby=(MODULE module-name | ACLCAT category | PATTERN pattern)]
  Lists the names of the commands
  O(N), N the commands
echo message
  Returns the text it is given
hello [arguments=(protover [AUTH (username password)] [SETNAME clientname])]
  Chooses the protocol's version, and may log in and name the connection
ping [message]
  Returns PONG, or the given text
quit
  Closes the connection
reset
  Puts the connection back into the state of a new one
psubscribe (pattern)...
  Subscribes to all channels that match patterns
  O(N), N the patterns given
pubsub
  Inspects channels and their subscribers
pubsub|channels [pattern]
  Lists the channels that have subscribers
  O(N), N the channels
pubsub|help
  Lists the subcommands
pubsub|numpat
  Counts the different patterns that clients have subscribed to
pubsub|numsub [channel...]
  Counts the subscribers of channels
  O(N), N the channels given
pubsub|shardchannels [pattern]
  Lists the shard channels that have subscribers
  O(N), N the channels
pubsub|shardnumsub [shardchannel...]
  Counts the subscribers of shard channels
  O(N), N the channels given
punsubscribe [pattern...]
  Ends subscriptions to patterns, or to all of them
  O(N), N the patterns
ssubscribe shardchannel...
  Subscribes to shard channels
  O(N), N the channels given
subscribe channel...
  Subscribes to channels
  O(N), N the channels given
sunsubscribe [shardchannel...]
  Ends subscriptions to shard channels, or to all of them
  O(N), N the channels
unsubscribe [channel...]
  Ends subscriptions to channels, or to all of them
  O(N), N the channels
acl
  Manages users and what each may do
acl|cat [categoryname]
  Lists the categories of commands, or the commands of one
acl|deluser username...
  Deletes users and closes their connections
  O(N), N the users given and the clients
acl|dryrun username command [arg...]
  Returns whether a user may run a command, without running it
acl|genpass [bits]
  Makes a random password
acl|getuser username
  Shows a user's rules
  O(N), N the rules
acl|help
  Lists the subcommands
acl|list
  Lists all users as lines of an ACL file
  O(N), N the users
acl|load
  Reads the users from the ACL file, all or none of them
  O(N), N the users
acl|log [operation=(count | RESET)]
  Lists the latest refusals
  O(N), N the entries returned
acl|save
  Writes the users into the ACL file
  O(N), N the users
acl|setuser username [rule...]
  Creates a user or changes its rules
  O(N), N the rules given
acl|users
  Lists the names of all users
  O(N), N the users
acl|whoami
  Returns the user of this connection
)";
}

}  // namespace holdfast::server
