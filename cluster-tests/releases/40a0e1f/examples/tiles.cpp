// A picture, rendered in tiles by all nodes. A worker is one class and one line of host().
//   troupe dev ./tiles                         # three nodes
//   tiles paint 127.0.0.1:7400 picture.ppm     # the client; [width]
#include <algorithm>
#include <fstream>
#include <iostream>
#include <troupe/client.hpp>
#include <troupe/troupe.hpp>

constexpr int tile_size = 64;
constexpr std::ptrdiff_t tile_row_bytes = std::ptrdiff_t{3} * tile_size;

struct Render {
  using Reply = troupe::Bytes;  // red, green and blue of each pixel
  static constexpr bool idempotent = true;
  int left = 0;
  int top = 0;
  int width = 0;  // of the whole picture
  TROUPE_MESSAGE(Render, left, top, width)
};

class Renderer : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Render>;

  troupe::Bytes on(const Render& m) const {
    troupe::Bytes pixels;
    for (int y = m.top; y < m.top + tile_size; ++y) {
      for (int x = m.left; x < m.left + tile_size; ++x) {
        const int steps = escape_time(3.0 * x / m.width - 2.2, 3.0 * y / m.width - 1.5);
        for (const int weight : {5, 9, 16}) {
          pixels.push_back(static_cast<std::byte>(std::min(steps * weight, 255)));
        }
      }
    }
    return pixels;
  }

 private:
  /// 0 inside the Mandelbrot set.
  static int escape_time(double real, double imaginary) {
    double x = 0;
    double y = 0;
    for (int steps = 1; steps < 500; ++steps) {
      y = 2 * std::exchange(x, x * x - y * y + real) * y + imaginary;
      if (x * x + y * y > 4) {
        return steps;
      }
    }
    return 0;
  }
};

int paint(const std::string& servers, const std::string& path, int tiles_across) {
  const int width = tiles_across * tile_size;
  std::vector<Render> tiles;
  for (int top = 0; top < width; top += tile_size) {
    for (int left = 0; left < width; left += tile_size) {
      tiles.push_back({left, top, width});
    }
  }
  troupe::Client cluster{servers};
  troupe::Bytes picture(std::size_t{3} * width * width);
  for (const auto& done : cluster.submit<Renderer>("renderers", tiles, {.attempts = 3})) {
    const Render& tile = tiles[done.index];  // they come as they finish
    for (std::ptrdiff_t row = 0; row < tile_size; ++row) {
      std::copy_n(done.reply.value().begin() + row * tile_row_bytes, tile_row_bytes,
                  picture.begin() + 3 * ((tile.top + row) * width + tile.left));
    }
  }
  std::ofstream file{path, std::ios::binary};
  file << "P6 " << width << ' ' << width << " 255\n";
  if (!file.write(reinterpret_cast<const char*>(picture.data()), std::ssize(picture)).flush()) {
    throw std::runtime_error{"cannot write " + path};
  }
  std::cout << "wrote " << tiles.size() << " tiles to " << path << '\n';
  return 0;
}

int main(int argc, char** argv) try {
  if (argc > 3 && argv[1] == std::string_view{"paint"}) {
    return paint(argv[2], argv[3], argc > 4 ? std::max(std::stoi(argv[4]) / tile_size, 1) : 16);
  }
  troupe::Node node{troupe::Config::from_command_line(argc, argv)};
  node.host<Renderer>("renderers", {.own_thread = true, .workers = 2});
  return node.run();
} catch (const std::exception& error) {
  std::cerr << error.what() << '\n';
  return 1;
}
