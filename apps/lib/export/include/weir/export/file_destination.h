#pragma once

#include <weir/export/destination.h>
#include <weir/runtime/file_system.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

/// @file
/// An export destination that writes JSON Lines, CSV or Parquet files.

namespace weir {

/// The options of `make_file_destination()`.
struct FileDestinationOptions {
  /// The file formats.
  enum class Format : std::uint8_t {
    kJsonLines,  ///< One JSON object per line.
    kCsv,        ///< Comma-separated values.
    kParquet     ///< Apache Parquet, which needs the program `weir-parquet`.
  };
  /// How files are grouped into folders, by the records' timestamps in UTC or by the local start of
  /// their `ExportRecord::window`.
  enum class Folders : std::uint8_t {
    kNone,  ///< No folders by time.
    kDay,   ///< For example, `dt=2026-03-01`.
    kHour   ///< For example, `dt=2026-03-01/hr=09`.
  };

  /// The output directory, which is created if necessary. Several topics can share one.
  std::string directory;
  Format format = Format::kJsonLines;  ///< The file format.
  Folders folders = Folders::kDay;     ///< The folder layout.
  /// All unfinished files are published when one reaches this size.
  std::uint64_t roll_bytes = std::uint64_t{128} << 20U;
  /// All unfinished files are published after this time.
  Duration roll_interval = std::chrono::minutes(1);
  /// The prefix of the columns `key`, `partition`, `offset` and `timestamp`.
  std::string metadata_prefix = "_";
  /// @cond INTERNAL
  // That of the values in an application's recorded plan, for the types of Parquet columns.
  std::string value_layout = {};
  /// @endcond
};

/// Creates a destination that writes rolling files, each of which appears atomically
/// (`docs/reference/export.md`).
///
/// From its first export until its destruction, the destination locks the topic's position in the
/// directory. `files` must outlive it.
std::unique_ptr<ExportDestination> make_file_destination(FileDestinationOptions options,
                                                         FileSystem& files = posix_file_system());

}  // namespace weir
