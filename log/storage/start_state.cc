#include "log/storage/start_state.h"

#include "log/storage/directory_owner.h"
#include "log/storage/kafka_files.h"

#include <weir/runtime/logger.h>

#include <fmt/core.h>

#include <utility>

namespace weir::log {
namespace {

Status read_meta_properties(FileSystem& files, const DirectoryLayout& layout, bool read_only,
                            Rng& ids, StartState& state) {
  Result<std::string> text = read_file(files, layout.meta_properties);
  if (text.ok()) {
    WEIR_TRY_ASSIGN(state.directory_id, parse_meta_properties(*text, layout.meta_properties));
    state.cluster_id = parse_cluster_id(*text);
    return {};
  }
  if (text.error().code() != Errc::kNotFound || read_only) {
    return std::move(text).error();
  }
  state.first_start =
      !path_exists(files, join_path(layout.log, fmt::format("{}-0", kMetadataTopic)));
  state.directory_id = ids.uuid();
  const Uuid cluster = ids.uuid();
  state.cluster_id = cluster.to_string();
  return replace_file(files, layout.meta_properties, meta_properties(cluster, state.directory_id));
}

Status read_checkpoints(FileSystem& files, const DirectoryLayout& layout, StartState& state) {
  const std::pair<const std::string*, OffsetCheckpoint*> all[] = {
      {&layout.recovery_points, &state.recovery_points},
      {&layout.high_watermarks, &state.high_watermarks},
      {&layout.log_starts, &state.log_starts}};
  for (const auto& [path, offsets] : all) {
    Result<OffsetCheckpoint> read = read_offset_checkpoint(files, *path);
    if (read.ok()) {
      *offsets = std::move(read).value();
      // The file is missing before the first checkpoint, and it may have been lost.
      state.recovery_points_known |= offsets == &state.recovery_points && !offsets->empty();
    } else if (read.error().code() == Errc::kCorrupt) {
      // Checkpoints only save work: without one, more of the log is scanned.
      WEIR_WARN("checkpoint file ignored error=\"{}\"", read.error().message());
      state.clean = false;
    } else {
      return std::move(read).error();
    }
  }
  return {};
}

}  // namespace

Result<StartState> read_start_state(FileSystem& files, const DirectoryLayout& layout,
                                    bool read_only, Rng& ids) {
  StartState state;
  WEIR_TRY(read_meta_properties(files, layout, read_only, ids, state));
  state.written_only_by_weir = is_written_only_by_weir(files, layout.log);
  state.clean = state.first_start || path_exists(files, layout.clean_shutdown);
  WEIR_TRY(read_checkpoints(files, layout, state));
  if (Result<ScrubMemory> memory = read_scrub_memory(files, layout.scrub_memory); memory.ok()) {
    state.scrub_memory = *std::move(memory);
  } else {
    WEIR_WARN("scrub checkpoint ignored, restarting the scrub error=\"{}\"",
              memory.error().message());
  }
  if (Result<ProducersOfPartitions> known = read_producers_file(files, layout.producers);
      known.ok()) {
    state.producers = *std::move(known);
  } else {
    WEIR_WARN("only the last batch of each producer is known error=\"{}\"",
              known.error().message());
  }
  return state;
}

}  // namespace weir::log
