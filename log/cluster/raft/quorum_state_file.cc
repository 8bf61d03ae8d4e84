#include "log/cluster/raft/quorum_state_file.h"

#include "log/format/record/text_fields.h"

#include <fmt/format.h>

namespace weir::log {
namespace {

// A scalar of JSON without white space, without its quotes; empty if it is absent.
std::string_view json_scalar(std::string_view text, std::string_view name) {
  const std::string key = fmt::format("\"{}\":", name);
  const std::size_t at = text.find(key);
  if (at == std::string_view::npos) {
    return {};
  }
  text.remove_prefix(at + key.size());
  text.remove_prefix(text.starts_with('"') ? 1 : 0);
  return text.substr(0, text.find_first_of("\",}"));
}

}  // namespace

std::string encode_quorum_state(const ElectionState& state, const Uuid& formation) {
  const std::string extension =
      formation.is_zero() ? "" : fmt::format(R"(,"weirFormationId":"{}")", formation.to_string());
  return fmt::format(
      R"({{"leaderId":{},"leaderEpoch":{},"votedId":{},"votedDirectoryId":"{}","data_version":1{}}})",
      state.leader, state.epoch.value(), state.voted.id, state.voted.directory.to_string(),
      extension);
}

Result<Uuid> parse_formation(std::string_view text) {
  const std::string_view id = json_scalar(text, "weirFormationId");
  return id.empty() ? Uuid() : Uuid::parse(id);
}

Result<ElectionState> parse_quorum_state(std::string_view text) {
  ElectionState state;
  std::int32_t epoch = -1;
  const std::string_view version = json_scalar(text, "data_version");
  const Result<Uuid> directory =
      version == "0" ? Uuid() : Uuid::parse(json_scalar(text, "votedDirectoryId"));
  if ((version != "0" && version != "1") || !directory.ok() ||
      !parse_decimal(json_scalar(text, "leaderId"), &state.leader) ||
      !parse_decimal(json_scalar(text, "votedId"), &state.voted.id) ||
      !parse_decimal(json_scalar(text, "leaderEpoch"), &epoch) || epoch < 0) {
    return Error(Errc::kCorrupt, "it is not a quorum state of version 0 or 1");
  }
  state.epoch = LeaderEpoch(epoch);
  state.voted.directory = *directory;
  return state;
}

}  // namespace weir::log
