#pragma once

#include "apps/lib/main/file_options.h"

#include <string>

namespace weir::main_program {

// Writes the files of --load to the topology's input topics, which it creates if they are missing.
// Nothing is written unless all files can be read.
Status run_load_command(const std::string& program, const Topology& topology, AppOptions defaults,
                        const cli::StreamOptions& options, const FileOptions& files);

// Creates the topics that do not exist.
Status create_missing_topics(Admin& admin, const std::map<std::string, TopicConfig>& topics,
                             std::int32_t partitions);

}  // namespace weir::main_program
