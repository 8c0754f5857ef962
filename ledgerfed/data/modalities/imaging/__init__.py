"""The encoder of images, its pretrained networks, and the readers of image files."""
