#pragma once

#include <weir/runtime/result.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Identifies the part of a file that has been read.
struct FileMark {
  std::uint64_t size = 0;
  std::uint32_t checksum = 0;  // of the first and last 4 KiB of that part
  // These two only help to find the file after it was rotated.
  std::uint64_t inode = 0;
  std::int64_t modified_ns = 0;
};

// Computes the size and checksum of a FileMark. Threading: confined to its owner.
class FileMarker {
 public:
  void add(std::string_view bytes);
  std::uint64_t size() const { return size_; }
  std::string_view head() const { return head_; }
  FileMark mark() const;

 private:
  std::uint64_t size_ = 0;
  std::string head_;
  std::string tail_;
};

// Reads a growing file by name, across rotation, truncation and rewriting. A file is the same file
// as long as it starts with what was read, whatever its inode, unless the file that was read still
// exists under another name. Threading: confined to its owner.
class FollowedFile {
 public:
  enum class Event {
    kData,      // bytes() has the next chunk
    kIdle,      // poll again after a pause
    kReplaced,  // the file has ended, and the next chunk is the start of another
  };
  // Starts at the first byte of the file that `mark` identifies, even if that has been rotated.
  FollowedFile(std::string path, const FileMark& mark);
  ~FollowedFile();
  FollowedFile(const FollowedFile&) = delete;
  FollowedFile& operator=(const FollowedFile&) = delete;

  // Never waits. Errors: kIo.
  Result<Event> poll();
  std::string_view bytes() const { return chunk_; }
  const FileMark& mark() const { return mark_; }
  // Whether everything that has been written so far, under any name, was read by the last poll.
  bool is_at_end() const { return is_at_end_; }
  // After kReplaced: files that seem to have been written between the old file and the new one.
  const std::vector<std::string>& skipped() const { return skipped_; }

 private:
  class Handle;
  enum class Rotation { kRenamed, kCopied };
  std::unique_ptr<Handle> find_rotated(Rotation rotation) const;
  Result<Event> check_path();
  Result<bool> was_renamed(std::uint64_t named_inode) const;
  Status find_skipped(std::uint64_t named_inode);
  Result<bool> should_wait_for(const Handle& replacement);

  const std::string path_;
  FileMark mark_;
  FileMarker read_;
  std::unique_ptr<Handle> file_;  // null: no open file matches the mark
  std::string chunk_;
  std::vector<std::string> skipped_;
  std::int64_t current_ns_;  // the file's modification time when it last had the name, or 0
  int waits_ = 0;            // for the writer of a replacement
  int stalled_waits_ = 0;    // since a partial copy of the old content last changed
  std::uint64_t replacement_size_ = 0;
  bool is_at_end_ = false;
};

}  // namespace weir::cli
