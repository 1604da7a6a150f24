//! What comes with the tools: help, completions, the installed names of the programs, and examples.

mod client;
mod cover;
mod generate;
mod help;
mod library;
mod multicall;
mod other_systems;
mod workflow;
