"""The rules of the project that need only its text. `make lint` runs them."""
