// Splits a film, encodes its parts on all nodes, and joins them. All nodes share its folder.
//   troupe dev ./media                   # three nodes; they need ffmpeg
//   troupe work submit ffmpeg Split '{"film": "/films/7.mp4"}' --id film-7/split
//   troupe work cancel --prefix film-7/  # stops it at any stage
#include <filesystem>
#include <fstream>
#include <set>
#include <troupe/client.hpp>
#include <troupe/program.hpp>
#include <troupe/troupe.hpp>

using namespace std::chrono_literals;
namespace fs = std::filesystem;

struct Split {
  using Reply = std::string;  // the id of the batch that joins
  static constexpr bool idempotent = true;
  std::string film;
  TROUPE_MESSAGE(Split, film)
};
struct Encode {
  using Reply = std::string;  // the name of a file beside the part
  static constexpr bool idempotent = true;
  std::string part;
  TROUPE_MESSAGE(Encode, part)
};
struct Join {
  using Reply = std::string;  // the path of the new film
  static constexpr bool idempotent = true;
  std::string film;
  std::string parts;  // the id of their batch
  TROUPE_MESSAGE(Join, film, parts)
};

void ffmpeg(std::vector<std::string> words, const troupe::JobContext& job) {
  words.insert(words.begin(), {"ffmpeg", "-nostdin", "-v", "error", "-y"});
  if (const auto ended = troupe::run_program(words, job); !ended.ok()) {
    throw std::runtime_error{ended.summary};
  }
}

// Two attempts of a job may overlap, so each one writes files of its own.
struct Ffmpeg : troupe::Actor {
  using Protocol = troupe::Protocol<Split, Encode, Join>;

  static std::string on(const Split& m, const troupe::JobContext& job) {
    const std::string draft = m.film + ".parts/split" + std::to_string(job.attempt()) + "/";
    fs::create_directories(draft);
    ffmpeg(
        {"-i", m.film, "-c", "copy", "-f", "segment", "-reset_timestamps", "1", draft + "%05d.mp4"},
        job);
    std::vector<Encode> parts;
    for (const fs::path& file : std::set<fs::path>(fs::directory_iterator{draft}, {})) {
      parts.push_back({m.film + ".parts/" + file.filename().string()});
      fs::rename(file, parts.back().part);
    }
    // Each attempt submits the same ids and messages, so a repeat adds nothing.
    troupe::BatchOptions options{.id = job.id() + "/parts", .attempts = 4, .timeout = 10min};
    options.after = {job.client().submit<Ffmpeg>("ffmpeg", parts, options).id()};
    options.id = job.id() + "/join";
    return job.client().submit<Ffmpeg>("ffmpeg", Join{m.film, options.after[0]}, options).id();
  }
  static std::string on(const Encode& m, const troupe::JobContext& job) {
    const fs::path encoded = m.part + "." + std::to_string(job.attempt()) + ".mkv";
    ffmpeg({"-i", m.part, "-c:v", "mpeg4", encoded}, job);
    return encoded.filename();
  }
  static std::string on(const Join& m, const troupe::JobContext& job) {
    const std::string draft = m.film + ".parts/join" + std::to_string(job.attempt());
    std::ofstream list{draft + ".txt"};
    list.exceptions(std::ios::failbit | std::ios::badbit);
    for (const std::string& name : job.client().batch<Encode>(m.parts).replies()) {
      list << "file " << name << '\n';
    }
    list.close();
    ffmpeg({"-f", "concat", "-i", draft + ".txt", "-c", "copy", draft + ".mkv"}, job);
    fs::rename(draft + ".mkv", m.film + ".mkv");
    return m.film + ".mkv";
  }
};

int main(int argc, char** argv) {
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Ffmpeg>("ffmpeg", {.own_thread = true, .workers = 1});
  return node.run();
}
