// Compiles Boost.JSON from its headers, so that the node needs no further shared library.
#include <boost/json/src.hpp>
