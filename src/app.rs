//! The wasm module that draws the page. Other targets than wasm32 compile to an empty program.

#[cfg(target_arch = "wasm32")]
mod ui;

fn main() {
    #[cfg(target_arch = "wasm32")]
    ui::mount();
}
