#pragma once

#include <weir/log/log_erasure.h>

#include <string>

namespace weir::cli {

// Removes the status files of sessions below `state_dir`, and the checkpoints that the compacted
// topics of `result` can rebuild. Adds the other checkpoints to its remnants.
// Errors: kLocked (an application is running), kIo.
Status erase_local_state(FileSystem& files, const std::string& state_dir,
                         log::ErasureResult& result);

// Adds the changelogs of the erased directory that find_kept_rows() reports, or why it could not.
void note_kept_rows(const std::string& data, log::ErasureResult& result);

}  // namespace weir::cli
