#include "log/directory/start_state.h"

#include "log/directory/kafka_files.h"
#include "log/directory/membership.h"
#include "log/storage/partition/log_checkpoints.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {
namespace {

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

Status read_start_state(DirectoryContext& context, Rng& ids) {
  FileSystem& files = context.files;
  const DirectoryLayout& layout = context.layout;
  StartState& state = context.start;
  WEIR_TRY(establish_identity(context, ids));
  state.written_only_by_weir = is_written_only_by_weir(files, layout.log);
  state.clean = state.first_start || path_exists(files, layout.clean_shutdown);
  WEIR_TRY(read_checkpoints(files, layout, state));
  if (state.role != ClusterRole::kNone) {
    WEIR_TRY_ASSIGN(const std::optional<Offset> applied, read_applied_offset(files, layout));
    state.metadata_applied = applied.value_or(Offset(0));
  }
  if (state.clean && context.is_clustered()) {
    const Result<std::string> marker = read_file(files, layout.clean_shutdown);
    state.clean_broker_epoch = marker.ok() ? parse_clean_shutdown_marker(*marker) : -1;
  }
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
  return {};
}

}  // namespace weir::log
