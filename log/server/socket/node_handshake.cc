#include "log/server/socket/node_handshake.h"

#include "log/format/protocol/wire.h"
#include "log/server/socket/listener_config.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

template <class... Fields>
std::vector<SharedSlice> encode_handshake(const Fields&... fields) {
  protocol::WireWriter out(0, false);
  (out.write(fields), ...);
  return out.slices();
}

template <class... Fields>
Status decode_handshake(SharedSlice body, Fields&... fields) {
  protocol::WireReader in(std::move(body), 0, false);
  (in.read(fields), ...);
  return in.status().ok() ? Status() : Error(Errc::kCorrupt, "malformed handshake");
}

bool is_unprintable(char c) {
  return c < ' ' || c > '~';
}

NodeRefusal duplicate_id(const Peer& caller, const Peer& owner) {
  return {.kind = NodeRefusal::kDuplicateId,
          .cause = fmt::format("node id {} is in use by the running node at {}; give the node at "
                               "{} another --node-id, or stop the other one",
                               caller.id, owner.address, caller.address)};
}

}  // namespace

std::vector<SharedSlice> SaslFrame::encode() const {
  return encode_handshake(mechanism, token);
}

Result<SaslFrame> SaslFrame::decode(SharedSlice body) {
  SaslFrame frame;
  WEIR_TRY(decode_handshake(std::move(body), frame.mechanism, frame.token));
  return frame;
}

std::vector<SharedSlice> NodeHello::encode() const {
  return encode_handshake(version, cluster_id, peer.id, peer.directory, peer.incarnation,
                          peer.address, expected_id, is_established, weir_level_max);
}

Result<NodeHello> NodeHello::decode(const SharedSlice& body) {
  NodeHello hello;
  WEIR_TRY(decode_handshake(body, hello.version));
  if (hello.version != kNodeProtocolVersion) {
    return hello;
  }
  Peer& from = hello.peer;
  const auto decode_with = [&](auto&... further) {
    return decode_handshake(body, hello.version, hello.cluster_id, from.id, from.directory,
                            from.incarnation, from.address, hello.expected_id, hello.is_established,
                            further...);
  };
  if (!decode_with(hello.weir_level_max).ok()) {
    hello.weir_level_max = 0;
    WEIR_TRY(decode_with());
  }
  if (from.id < 0 || !parse_node_address(from.address)) {
    return Error(Errc::kCorrupt, "the handshake has an invalid node id or address");
  }
  return hello;
}

std::vector<SharedSlice> NodeRefusal::encode() const {
  return encode_handshake(static_cast<std::int8_t>(kind), cause, is_established);
}

Result<NodeRefusal> NodeRefusal::decode(SharedSlice body) {
  NodeRefusal refusal;
  std::int8_t code = 0;
  WEIR_TRY(decode_handshake(std::move(body), code, refusal.cause, refusal.is_established));
  refusal.kind = code == kWrongCluster || code == kDuplicateId ? static_cast<Kind>(code) : kOther;
  std::ranges::replace_if(refusal.cause, is_unprintable, '?');
  return refusal;
}

std::optional<NodeRefusal> judge_caller(const NodeHello& receiver, const NodeHello& caller,
                                        const Peer* rival) {
  if (caller.version != receiver.version) {
    return NodeRefusal{.cause = fmt::format("node protocol version {} is not supported, only {}; "
                                            "run compatible releases on all nodes",
                                            caller.version, receiver.version)};
  }
  if (caller.cluster_id != receiver.cluster_id) {
    return NodeRefusal{
        .kind = NodeRefusal::kWrongCluster,
        .cause = fmt::format("node {} has cluster id {}, but node {} has {}; check --cluster-id "
                             "and --voters",
                             caller.peer.id, json_string(caller.cluster_id.substr(0, 255)),
                             receiver.peer.id, json_string(receiver.cluster_id))};
  }
  // This kind stops a starting node at once.
  if (caller.weir_level_max < kWeirLevel) {
    return NodeRefusal{
        .kind = NodeRefusal::kWrongCluster,
        .cause = outdated_node_text(caller.peer.id, caller.weir_level_max, kWeirLevel)};
  }
  if (caller.peer.id == receiver.peer.id && caller.peer.incarnation != receiver.peer.incarnation) {
    return duplicate_id(caller.peer, receiver.peer);
  }
  if (caller.expected_id != receiver.peer.id) {
    return NodeRefusal{.cause = fmt::format("the node at {} has id {}, not {}; check --voters",
                                            receiver.peer.address, receiver.peer.id,
                                            caller.expected_id)};
  }
  if (rival != nullptr && !caller.is_established) {
    return duplicate_id(caller.peer, *rival);
  }
  return std::nullopt;
}

}  // namespace weir::log
