#pragma once

#include <weir/runtime/file_system.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// The unfinished files of one commit.
//
// Bounds: 8 MiB of buffers, which are then all written; 32 open files, beyond which a file is
//         synced and closed after each write.
class StagedFiles {
 public:
  explicit StagedFiles(FileSystem& files) : files_(files) {}

  // Returns the file's index. Nothing is written yet.
  std::size_t add(std::string path);
  Status append(std::size_t index, std::string_view bytes);
  std::uint64_t size(std::size_t index) const {
    return staged_[index].written + staged_[index].buffer.size();
  }
  // Makes the contents of all files durable, but not their names.
  Status sync();
  // Closes and forgets the files.
  void clear();

 private:
  struct Staged {
    std::string path;
    std::string buffer;
    std::uint64_t written = 0;
    std::shared_ptr<File> file;  // null while all that was written is durable
  };

  Status write_buffers();
  Status write_buffer(Staged& staged);
  Status close(Staged& staged);

  FileSystem& files_;
  std::vector<Staged> staged_;
  std::size_t buffered_bytes_ = 0;
  std::size_t open_files_ = 0;
};

}  // namespace weir::exporting
