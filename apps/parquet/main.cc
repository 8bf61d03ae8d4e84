// weir-parquet: the only program that links Apache Arrow. Others start it to read or write one file
// (docs/adr/0077).

#include "apps/parquet/jobs.h"

#include <fmt/format.h>

#include <cstdio>
#include <exception>
#include <span>
#include <string_view>
#include <unistd.h>

int main(int argc, char** argv) {
  namespace parquet = weir::parquet;
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  if (arguments.size() != 3) {
    fmt::print(stderr,
               "weir-parquet is started by other programs. To read a Parquet file, pass it "
               "to --read, --load or weir produce.\n");
    return 2;
  }
  parquet::Channel channel(STDIN_FILENO);
  weir::Status outcome = weir::Error(
      weir::Errc::kUnsupported,
      fmt::format("{} is from another release of Weir; install this program's", arguments[0]));
  try {
    if (arguments[1] == parquet::kProtocol) {
      outcome = arguments[2] == std::string_view("read") ? parquet::read_file(channel)
                                                         : parquet::write_file(channel);
    }
  } catch (const std::exception& error) {
    outcome = weir::Error(weir::Errc::kIo, error.what());
  }
  channel.send_end(outcome);
  return outcome.ok() ? 0 : 1;
}
