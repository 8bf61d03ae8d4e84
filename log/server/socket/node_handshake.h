#pragma once

#include "log/cluster/net/transport.h"
#include "log/format/metadata/features.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

// The frames that set up a connection between nodes (docs/internals/formats/node_protocol.md).

namespace weir::log {

inline constexpr std::int16_t kNodeProtocolVersion = 0;
inline constexpr std::size_t kHandshakeBytesMax = 4096;

// Messages have types from 0 up.
namespace node_frame {
inline constexpr std::int16_t kPing = -1;
inline constexpr std::int16_t kSasl = -2;
inline constexpr std::int16_t kHello = -3;
inline constexpr std::int16_t kWelcome = -4;
inline constexpr std::int16_t kRefusal = -5;
}  // namespace node_frame

struct SaslFrame {
  std::string mechanism = {};
  std::string token = {};

  std::vector<SharedSlice> encode() const;
  static Result<SaslFrame> decode(SharedSlice body);
};

// A node introduces itself. The caller does so first, and the receiver answers with a welcome.
struct NodeHello {
  std::int16_t version = kNodeProtocolVersion;
  std::string cluster_id = {};
  Peer peer = {};
  NodeId expected_id = kNoNode;
  bool is_established = false;
  std::int16_t weir_level_max = kWeirLevel;  // release 0.2 omits it, which means 0

  std::vector<SharedSlice> encode() const;
  // Of an unknown version, only `version` is read.
  static Result<NodeHello> decode(const SharedSlice& body);
};

struct NodeRefusal {
  enum Kind : std::int8_t { kOther, kWrongCluster, kDuplicateId };

  Kind kind = kOther;
  std::string cause = {};       // printable
  bool is_established = false;  // of the refusing node

  std::vector<SharedSlice> encode() const;
  static Result<NodeRefusal> decode(SharedSlice body);
};

// Why `receiver` refuses `caller`, if it does. `rival` is another incarnation with the caller's id
// that is connected and talking, or null.
std::optional<NodeRefusal> judge_caller(const NodeHello& receiver, const NodeHello& caller,
                                        const Peer* rival);

}  // namespace weir::log
