//! Sorts a graph into layers. The browser then places the nodes, because only it knows their sizes.

use std::collections::BTreeMap;
use std::rc::Rc;

use shore_base::SmallSort;

use crate::message::{Edge, EdgeKind, FlowNode, Layers, NodeContent};

#[derive(Default)]
pub(super) struct Graph {
    pub nodes: Vec<FlowNode>,
    /// The count of each edge. An end can be an operator within a node.
    edges: BTreeMap<[Rc<str>; 2], i64>,
}

impl Graph {
    pub fn add(&mut self, id: Rc<str>, content: NodeContent) {
        self.nodes.push(FlowNode { id, content });
    }

    pub fn connect(&mut self, from: &Rc<str>, to: &Rc<str>, count: i64) {
        *self.edges.entry([from.clone(), to.clone()]).or_default() += count;
    }

    /// The index of the node that has this id, or contains it.
    pub fn find(&self, id: &str) -> Option<usize> {
        self.nodes.iter().position(|node| match &node.content {
            NodeContent::Application { layers, .. } if layers.iter().flatten().any(|inner| *inner.id == *id) => true,
            _ => *node.id == *id,
        })
    }

    /// A node's layer is its longest path from a source, and consumers without outputs take the last one.
    pub fn arrange(mut self, kind: EdgeKind, edges: &mut Vec<Edge>) -> Layers {
        let resolve = |(ends, count): (&[Rc<str>; 2], &i64)| {
            Some((self.find(&ends[0])?, self.find(&ends[1])?, ends.clone(), *count))
        };
        let links: Vec<_> = self.edges.iter().filter_map(resolve).collect();
        let mut children = vec![Vec::new(); self.nodes.len()];
        for (from, to, ..) in &links {
            children[*from].push(*to);
        }
        let mut depths = longest_paths(&children);
        let last = depths.iter().copied().max().unwrap_or(0);
        for (index, node) in self.nodes.iter().enumerate() {
            if children[index].is_empty() && matches!(node.content, NodeContent::Group(_)) {
                depths[index] = last;
            }
        }

        let mut parents = vec![Vec::new(); self.nodes.len()];
        for (from, to, [start, end], count) in links {
            let mut path = vec![start.clone()];
            let mut previous = from;
            for depth in depths[from] + 1..depths[to] {
                // The edges from one node share their waypoints.
                let id: Rc<str> = format!("{start} {kind:?} {depth}").into();
                previous = self.find(&id).unwrap_or_else(|| {
                    self.add(id.clone(), NodeContent::Waypoint);
                    depths.push(depth);
                    parents.push(vec![previous]);
                    depths.len() - 1
                });
                path.push(id);
            }
            path.push(end);
            let is_forward = depths[from] < depths[to];
            parents[to].extend(is_forward.then_some(previous));
            edges.push(Edge { path, kind: if is_forward { kind } else { EdgeKind::Back }, count });
        }

        // Few edges cross if each node is near the mean row of its parents.
        let mut rows = vec![0; self.nodes.len()];
        let mut layers = Layers::new();
        for depth in 0..=last {
            let mut layer: Vec<usize> = (0..depths.len()).filter(|node| depths[*node] == depth).collect();
            layer.small_sort_by_key(|node| {
                let sum: usize = parents[*node].iter().map(|parent| rows[*parent]).sum();
                (100 * sum).checked_div(parents[*node].len()).unwrap_or(usize::MAX)
            });
            for (row, node) in layer.iter().enumerate() {
                rows[*node] = row;
            }
            layers.push(layer.iter().map(|node| self.nodes[*node].clone()).collect());
        }
        layers.retain(|layer| !layer.is_empty());
        layers
    }
}

/// Ignores the edges that close cycles.
fn longest_paths(children: &[Vec<usize>]) -> Vec<usize> {
    fn visit(node: usize, children: &[Vec<usize>], is_seen: &mut [bool], finished: &mut Vec<usize>) {
        if !std::mem::replace(&mut is_seen[node], true) {
            for child in &children[node] {
                visit(*child, children, is_seen, finished);
            }
            finished.push(node);
        }
    }
    let mut is_seen = vec![false; children.len()];
    let mut remaining = Vec::new();
    for node in 0..children.len() {
        visit(node, children, &mut is_seen, &mut remaining);
    }
    let mut depths = vec![0; children.len()];
    while let Some(node) = remaining.pop() {
        for child in children[node].iter().filter(|child| remaining.contains(child)) {
            depths[*child] = depths[*child].max(depths[node] + 1);
        }
    }
    depths
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn layers_follow_the_edges() {
        // A dot is a waypoint.
        for (nodes, links, expected, back_edges) in [
            ("", "", "", 0),
            ("abc", "ab bc", "a b c", 0),
            ("abc", "ab bc ac", "a b. c", 0),
            ("abcd", "ad bc", "ab dc", 0),
            ("abc", "ab bc cb", "a b c", 1),
            ("ab", "ab ba ax", "a b", 1),
        ] {
            let mut graph = Graph::default();
            for node in nodes.chars() {
                graph.add(node.to_string().into(), NodeContent::Waypoint);
            }
            for link in links.split_whitespace() {
                graph.connect(&link[..1].into(), &link[1..].into(), 0);
            }
            let mut edges = Vec::new();
            let name = |node: &FlowNode| if node.id.len() == 1 { node.id.to_string() } else { ".".to_owned() };
            let layers = graph.arrange(EdgeKind::Forward, &mut edges);
            let layers: Vec<String> = layers.iter().map(|layer| layer.iter().map(name).collect()).collect();
            assert_eq!(layers.join(" "), expected);
            assert_eq!(edges.iter().filter(|edge| edge.kind == EdgeKind::Back).count(), back_edges, "{links}");
        }
    }
}
