// k-means with twelve restarts. All jobs need the same 50 MB of points, so a message has only their
// path, and each worker loads them once. All nodes share that folder.
//   troupe dev ./kmeans               # three nodes
//   kmeans make /data/points          # [count]
//   kmeans fit /data/points fit-7     # after a break, the same command goes on
#include <algorithm>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <random>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

using Floats = std::vector<double>;
constexpr std::size_t dimensions = 8;
constexpr std::size_t clusters = 4;

struct Fit {
  Floats centres;
  double error = 0;  // the squared distances of the points to the centres before
  TROUPE_MESSAGE(Fit, centres, error)
};
struct Step {
  using Reply = Fit;
  static constexpr bool idempotent = true;
  std::string points;  // the path of a file that never changes
  Floats centres;
  TROUPE_MESSAGE(Step, points, centres)
};

class Fitter : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Step>;

  Fit on(const Step& m) {
    if (m.centres.size() != clusters * dimensions) {
      throw troupe::Refusal{"a step needs 4 centres of 8 numbers each"};
    }
    load(m.points);
    Fit next{Floats(m.centres.size())};
    Floats counts(clusters);
    for (std::size_t point = 0; point + dimensions <= points_.size(); point += dimensions) {
      Floats distances(clusters);
      for (std::size_t i = 0; i < m.centres.size(); ++i) {
        const double difference = points_[point + i % dimensions] - m.centres[i];
        distances[i / dimensions] += difference * difference;
      }
      const std::size_t best = std::ranges::min_element(distances) - distances.begin();
      next.error += distances[best];
      ++counts[best];
      for (std::size_t i = 0; i < dimensions; ++i) {
        next.centres[best * dimensions + i] += points_[point + i];
      }
    }
    for (std::size_t i = 0; i < m.centres.size(); ++i) {
      const double count = counts[i / dimensions];
      next.centres[i] = count > 0 ? next.centres[i] / count : m.centres[i];
    }
    return next;
  }

 private:
  // A worker lives on between its jobs, so its members are a cache.
  void load(const std::string& path) {
    if (path == path_) {
      return;
    }
    Floats points(std::filesystem::file_size(path) / sizeof(double));
    const auto bytes = static_cast<std::streamsize>(points.size() * sizeof(double));
    if (!std::ifstream{path, std::ios::binary}.read(reinterpret_cast<char*>(points.data()),
                                                    bytes)) {
      throw std::runtime_error{"cannot read " + path};
    }
    points_ = std::move(points);
    path_ = path;
    troupe::log_info("loaded the points of " + path);
  }

  std::string path_;
  Floats points_;
};

/// Writes points that lie around 2.5, 12.5, 22.5 and 32.5 in each dimension.
void make(const std::string& path, std::size_t count) {
  std::minstd_rand random{7};  // NOLINT(bugprone-random-generator-seed): each run gives the same
  std::ofstream file{path, std::ios::binary};
  for (std::size_t i = 0; i < count * dimensions; ++i) {
    const double number =
        static_cast<double>(i / dimensions % clusters * 2'000 + random() % 1'000) / 200;
    file.write(reinterpret_cast<const char*>(&number), sizeof number);
  }
  if (!file.flush()) {
    throw std::runtime_error{"cannot write " + path};
  }
}

/// Prints the first number of each centre of the best restart.
void fit(const std::string& path, const std::string& id) {
  std::minstd_rand random{7};  // NOLINT(bugprone-random-generator-seed): each run gives the same
  std::vector<Step> steps(12, {std::filesystem::absolute(path), {}});
  for (Step& step : steps) {
    for (std::size_t centre = 0; centre < clusters; ++centre) {
      step.centres.insert(step.centres.end(), dimensions, static_cast<double>(random() % 35));
    }
  }
  const troupe::Client cluster;
  std::vector<Fit> fits;
  for (int round = 0; round < 20; ++round) {
    const troupe::BatchOptions options{.id = id + "/" + std::to_string(round), .attempts = 4};
    fits.clear();
    for (const Fit& next : cluster.submit<Fitter>("fitters", steps, options).replies()) {
      steps[fits.size()].centres = next.centres;
      fits.push_back(next);
    }
  }
  const Fit& best = *std::ranges::min_element(fits, {}, &Fit::error);
  for (std::size_t centre = 0; centre < clusters; ++centre) {
    std::cout << best.centres[centre * dimensions] << '\n';
  }
}

int main(int argc, char** argv) try {
  if (argc > 2 && argv[1] == std::string_view{"make"}) {
    make(argv[2], argc > 3 ? std::stoul(argv[3]) : 819'200);
    return 0;
  }
  if (argc > 3 && argv[1] == std::string_view{"fit"}) {
    fit(argv[2], argv[3]);
    return 0;
  }
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Fitter>("fitters", {.own_thread = true, .workers = 2});
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
