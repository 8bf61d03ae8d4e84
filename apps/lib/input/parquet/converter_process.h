#pragma once

#include "apps/lib/input/parquet/channel.h"

#include <weir/runtime/result.h>

#include <cstdio>
#include <memory>
#include <string>
#include <sys/types.h>

namespace weir::parquet {

// The path of weir-parquet, which is beside this program or on PATH.
// Errors: kInvalidConfig, which says how to install it.
Result<std::string> find_converter();

using TemporaryFile = std::unique_ptr<std::FILE, int (*)(std::FILE*)>;
// An unlinked file under TMPDIR. Errors: kIo.
Result<TemporaryFile> open_temporary_file();

// A running weir-parquet. The destructor kills it, and it ends by itself once this process has.
//
// Threading: confined to its owner.
class ConverterProcess {
 public:
  enum class Job { kRead, kWrite };

  // `file`: the descriptor of the Parquet file, which must be a regular one.
  // Errors: those of find_converter(); kIo.
  static Result<std::unique_ptr<ConverterProcess>> start(Job job, int file);
  ~ConverterProcess();
  ConverterProcess(const ConverterProcess&) = delete;
  ConverterProcess& operator=(const ConverterProcess&) = delete;

  Channel& channel() { return channel_; }

 private:
  ConverterProcess(pid_t child, int socket) : child_(child), socket_(socket), channel_(socket) {}

  pid_t child_;
  int socket_;
  Channel channel_;
};

}  // namespace weir::parquet
